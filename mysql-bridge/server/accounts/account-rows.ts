import { escape as quote } from 'mysql2';
import { cachingSha2Password } from '../../formats/protocol/auth/caching-sha2-password.ts';
import { nativePassword, sha256Password } from '../../formats/protocol/auth/older-passwords.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';

export interface AccountRow {
  readonly user: string;
  readonly host: string;
  /** The account has a TLS requirement: `REQUIRE SSL`, `X509`, `SUBJECT`, … */
  readonly needsTls: boolean;
  readonly needsCertificate: boolean;
  readonly needsCipher: boolean;
  /** It is at `localhost`, and is `root`, anonymous, or not protected by a password. */
  readonly isSocketOnly: boolean;
  readonly plugin: string;
  /** Its `authentication_string`, which is empty if it has no password. */
  readonly storedPassword: string;
  /** The hash that RETAIN CURRENT PASSWORD has kept; empty if there is none. */
  readonly retainedPassword: string;
  /** It has FAILED_LOGIN_ATTEMPTS. */
  readonly countsFailures: boolean;
  /** See `AttributeRow`; null if it has no settings. */
  readonly settings: string | null;
}

/** The most accounts that one query returns. */
const rowsMax = 10_000;
/** `mysql.user` holds up to 32 characters of utf8mb3. Another name could fail the whole query. */
const storableName = /^[\0-\ud7ff\ue000-\uffff]{0,32}$/;
const passwordPlugins: readonly string[] = [cachingSha2Password, nativePassword, sha256Password];

/**
 * The key `binraft` of the account `a`, without `applied`, which is the node's own digest of a
 * password. A value that is too large becomes a text, which is reported as wrong.
 */
const settingsSql = `COALESCE(IF(JSON_STORAGE_SIZE(a.User_attributes->'$.metadata.binraft') > 4096,
  '"a value of more than 4 KiB"',
  CAST(JSON_REMOVE(a.User_attributes->'$.metadata.binraft', '$.applied') AS CHAR)), '{}')`;

/**
 * Reads the accounts of these users, and the anonymous ones. If any account requires TLS, the
 * result includes one that does.
 */
export async function readAccounts(
  connection: SqlConnection,
  users: readonly string[],
  options: { readonly timeoutMs: number },
): Promise<readonly AccountRow[]> {
  const storable = users.filter((user) => storableName.test(user));
  const names = [...storable, ''].map((user) => quote(user)).join(', ');
  const withTls = "SELECT MIN(User) FROM mysql.user WHERE ssl_type <> ''";
  return await readRows(connection, `k.User IN (${names}) OR k.User = (${withTls})`, options);
}

/**
 * Reads the accounts that clients can use on the proxy's ports. Locked ones, such as roles, are
 * left out.
 */
export async function readOpenAccounts(
  connection: SqlConnection,
  ownUsers: readonly string[],
  options: { readonly timeoutMs: number },
): Promise<readonly AccountRow[]> {
  const names = ownUsers.map((user) => quote(user)).join(', ');
  const condition = `k.account_locked = 'N' AND k.User NOT IN (${names})`;
  const rows = await readRows(connection, condition, options);
  return rows.filter(({ isSocketOnly }) => !isSocketOnly);
}

/** The key `binraft` in the attributes of an account. */
export interface AttributeRow {
  readonly user: string;
  readonly host: string;
  readonly json: string;
}

/** The accounts with settings. */
export async function readAttributes(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<readonly AttributeRow[]> {
  const sql = `SELECT User AS user, Host AS host, ${settingsSql} AS settings
    FROM mysql.user a WHERE User_attributes IS NOT NULL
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
  // The scan of `k` reads no attributes, so the large ones of one account slow no other login.
  const sql = `SELECT a.User AS user, a.Host AS host, a.ssl_type, a.plugin,
      IF(a.ssl_cipher = '', '', 'CIPHER') AS cipher, ${settingsSql} AS settings,
      COALESCE(a.authentication_string, '') AS password,
      a.User_attributes->>'$.additional_password' AS retained,
      IF(a.User_attributes->'$.Password_locking.failed_login_attempts' > 0, 'Y', 'N') AS counts
    FROM mysql.user k STRAIGHT_JOIN mysql.user a FORCE INDEX (PRIMARY)
      ON a.Host = k.Host AND a.User = k.User
    WHERE ${condition} LIMIT ${rowsMax}`;
  const rows = await connection.query(sql, options);
  if (rows.length === rowsMax) throw new RangeError(`there are ${rowsMax} such accounts or more`);
  return rows.map(accountOf);
}

function accountOf(row: SqlRow): AccountRow {
  const user = textOf(row, 'user');
  const host = textOf(row, 'host');
  const plugin = textOf(row, 'plugin');
  const storedPassword = textOf(row, 'password');
  const hasPassword = passwordPlugins.includes(plugin) && storedPassword !== '';
  const wanted = textOf(row, 'ssl_type');
  const needsCipher = textOf(row, 'cipher') !== '';
  const settings = textOf(row, 'settings');
  return {
    user,
    host,
    needsTls: wanted !== '',
    needsCertificate: wanted === 'X509' || (wanted === 'SPECIFIED' && !needsCipher),
    needsCipher,
    isSocketOnly: host === 'localhost' && (user === 'root' || user === '' || !hasPassword),
    plugin,
    storedPassword,
    retainedPassword: textOf(row, 'retained'),
    countsFailures: textOf(row, 'counts') === 'Y',
    settings: settings === '{}' ? null : settings,
  };
}
