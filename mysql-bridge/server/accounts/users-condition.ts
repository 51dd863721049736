import { textSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';

/** With more hosts, a scan of the table is cheaper than a lookup of each. */
const hostsMax = 100;

/**
 * The condition for the rows of `mysql.user` that have one of these user names. Its only index
 * begins with the host, so the condition lists the hosts too, if they are few.
 */
export async function usersConditionSql(
  ask: (sql: string) => Promise<readonly SqlRow[]>,
  users: readonly string[],
): Promise<string> {
  const ofUsers = isAmongSql('User', users);
  const rows = await ask(`SELECT DISTINCT Host AS host FROM mysql.user LIMIT ${hostsMax + 1}`);
  if (rows.length > hostsMax) return ofUsers;
  const hosts = rows.map((row) => textOf(row, 'host'));
  return `${isAmongSql('Host', hosts)} AND ${ofUsers}`;
}

/** For a column of a grant table. Those hold no character above U+FFFF. */
export function isAmongSql(column: string, names: readonly string[]): string {
  const storable = names.filter((name) => !/[\ud800-\udfff]/.test(name));
  return storable.length === 0 ? 'FALSE' : `${column} IN (${storable.map(textSql).join(', ')})`;
}
