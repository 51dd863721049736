import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quoteName } from '../../base/quote-name.ts';

/**
 * The statements that grant what accounts and roles now have on a procedure of the current schema.
 * `DROP PROCEDURE` revokes all of that, and MySQL cannot change a body in place.
 */
export async function grantsOn(session: Connection, procedure: string): Promise<readonly string[]> {
  const [rows] = await session.query<RowDataPacket[]>(`
    SELECT HEX(u.User) AS user, HEX(u.Host) AS host, UPPER(p.Proc_priv) AS held
    FROM mysql.procs_priv p JOIN mysql.user u ON u.Host = p.Host AND ${names('p.User', 'u.User')}
    WHERE ${names('p.Db', 'DATABASE()')}
      AND p.Routine_name = '${procedure}' AND p.Routine_type = 'PROCEDURE'`);
  return rows.map(({ user, host, held }) => {
    const account = [user, host].map((hex) => quoteName(String(Buffer.from(hex, 'hex')))).join('@');
    const all = String(held).split(',');
    const privileges = all.filter((one) => one !== 'GRANT').join(', ') || 'USAGE';
    const option = all.includes('GRANT') ? ' WITH GRANT OPTION' : '';
    return `GRANT ${privileges} ON PROCEDURE ${procedure} TO ${account}${option}`;
  });
}

/** MySQL takes the bytes of a name for Latin-1 when it writes them to `procs_priv`. */
function names(column: string, name: string): string {
  return `HEX(${name}) IN (HEX(${column}), HEX(CONVERT(${column} USING latin1)))`;
}
