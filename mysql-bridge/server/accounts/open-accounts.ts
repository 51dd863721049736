import { escape as quote } from 'mysql2';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { textOf } from '../control/server-facts.ts';
import { socketOnlySql } from './account-rows.ts';

// The accounts that clients can use on the proxy's ports. Locked ones, such as roles, are left out.
// They are read after every statement, so the server returns only their hosts and the unusual ones.

export interface AccountNeeds {
  readonly user: string;
  readonly host: string;
  readonly needsCertificate: boolean;
  readonly needsCipher: boolean;
}

export interface OpenAccountsQuestion {
  /** The node's own accounts are left out. */
  readonly ownUsers: readonly string[];
  /** Which accounts are unusual, besides those that need a cipher. Null asks only for the hosts. */
  readonly unusual: {
    readonly isHost: (host: string) => boolean;
    readonly isCertificate: boolean;
  } | null;
}

export interface OpenAccounts {
  readonly hosts: readonly string[];
  /** All open accounts of the users who have an unusual one. */
  readonly unusual: readonly AccountNeeds[];
}

const rowsMax = 100_000;

export async function readOpenAccounts(
  connection: SqlConnection,
  { ownUsers, unusual }: OpenAccountsQuestion,
  options: { readonly timeoutMs: number },
): Promise<OpenAccounts> {
  const select = async (columns: string, condition: string): ReturnType<SqlConnection['query']> => {
    const sql = `SELECT ${columns} FROM mysql.user a WHERE ${condition} AND a.account_locked = 'N'
      AND a.User NOT IN (${quote([...ownUsers])}) AND NOT ${socketOnlySql} LIMIT ${rowsMax}`;
    const rows = await connection.query(sql, options);
    if (rows.length === rowsMax) throw new RangeError(`there are ${rowsMax} such accounts or more`);
    return rows;
  };
  const hosts = (await select('DISTINCT a.Host AS host', 'TRUE')).map((row) => textOf(row, 'host'));
  if (unusual === null) return { hosts, unusual: [] };
  const users = `SELECT User FROM mysql.user WHERE ssl_cipher <> ''
    OR Host IN (${quote([null, ...hosts.filter(unusual.isHost)])})
    OR (${unusual.isCertificate} AND ssl_type IN ('X509', 'SPECIFIED'))`;
  const rows = await select(
    "a.User AS user, a.Host AS host, a.ssl_type, IF(a.ssl_cipher = '', 'N', 'Y') AS cipher",
    `a.User IN (${users})`,
  );
  const accounts = rows.map((row): AccountNeeds => {
    const wanted = textOf(row, 'ssl_type');
    const needsCipher = textOf(row, 'cipher') === 'Y';
    const needsCertificate = wanted === 'X509' || (wanted === 'SPECIFIED' && !needsCipher);
    return { user: textOf(row, 'user'), host: textOf(row, 'host'), needsCertificate, needsCipher };
  });
  return { hosts, unusual: accounts };
}
