import { escape as quote } from 'mysql2';
import { textOf } from './server-facts.ts';
import type { SqlConnection } from './sql-connection.ts';

export interface AccountRow {
  readonly user: string;
  readonly host: string;
  /** It wants something of the client's TLS: `REQUIRE SSL`, `X509`, `SUBJECT`, … */
  readonly needsTls: boolean;
  readonly needsCertificate: boolean;
  readonly needsCipher: boolean;
}

/** More than anybody can oversee. */
const rowsMax = 10_000;

/**
 * The accounts of these users, and those for everybody, who have no name. If any account asks for
 * TLS, one such is among them.
 */
export async function readAccounts(
  connection: SqlConnection,
  users: readonly string[],
  options: { readonly timeoutMs: number },
): Promise<readonly AccountRow[]> {
  const names = [...users, ''].map((user) => quote(user)).join(', ');
  const withTls = "SELECT MIN(User) FROM mysql.user WHERE ssl_type <> ''";
  return await readRows(connection, `User IN (${names}) OR User = (${withTls})`, options);
}

/**
 * All that somebody may want to log in with. `root` is left out where it is for the server's own
 * socket, and so is whoever is locked, as roles are.
 */
export async function readOpenAccounts(
  connection: SqlConnection,
  ownUsers: readonly string[],
  options: { readonly timeoutMs: number },
): Promise<readonly AccountRow[]> {
  const names = ownUsers.map((user) => quote(user)).join(', ');
  const isRoot = "User = 'root' AND Host = 'localhost'";
  const condition = `account_locked = 'N' AND User NOT IN (${names}) AND NOT (${isRoot})`;
  return await readRows(connection, condition, options);
}

/** The key `binraft` in the attributes of an account. */
export interface AttributeRow {
  readonly user: string;
  readonly host: string;
  readonly json: string;
}

/**
 * The accounts with settings. `applied` is the node's own note about a password, and is left out.
 */
export async function readAttributes(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<readonly AttributeRow[]> {
  const sql = `SELECT User AS user, Host AS host,
      CAST(JSON_REMOVE(User_attributes->'$.metadata.binraft', '$.applied') AS CHAR) AS settings
    FROM mysql.user WHERE User_attributes IS NOT NULL
    HAVING settings <> '{}' ORDER BY User, Host LIMIT ${rowsMax}`;
  const rows = await connection.query(sql, options);
  return rows.map((row) => ({
    user: textOf(row, 'user'),
    host: textOf(row, 'host'),
    json: textOf(row, 'settings'),
  }));
}

async function readRows(
  connection: SqlConnection,
  condition: string,
  options: { readonly timeoutMs: number },
): Promise<readonly AccountRow[]> {
  const sql = `SELECT User AS user, Host AS host, ssl_type,
      IF(ssl_cipher = '', '', 'CIPHER') AS cipher FROM mysql.user
    WHERE ${condition} LIMIT ${rowsMax}`;
  const rows = await connection.query(sql, options);
  if (rows.length === rowsMax) throw new RangeError(`there are ${rowsMax} such accounts or more`);
  return rows.map((row) => {
    const wanted = textOf(row, 'ssl_type');
    const needsCipher = textOf(row, 'cipher') !== '';
    return {
      user: textOf(row, 'user'),
      host: textOf(row, 'host'),
      needsTls: wanted !== '',
      needsCertificate: wanted === 'X509' || (wanted === 'SPECIFIED' && !needsCipher),
      needsCipher,
    };
  });
}
