import { escape as quote } from 'mysql2';
import { passwordPlugins } from '../../formats/protocol/account-hosts.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';

export interface AccountRow {
  readonly user: string;
  readonly host: string;
  /** The account has a TLS requirement: `REQUIRE SSL`, `X509`, `SUBJECT`, … */
  readonly needsTls: boolean;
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
/** For more users than this, one scan of all accounts is cheaper than a search for each. */
const searchedUsersMax = 8;
/** Skipping to the next host costs as much as scanning this many rows. */
const rowsPerSkip = 12;
/** Skipping over this many hosts is cheap, however few accounts there are. */
const fewHosts = 50;
/** `mysql.user` holds up to 32 characters of utf8mb3. Another name could fail the whole query. */
const storableName = /^[\0-\ud7ff\ue000-\uffff]{0,32}$/;

/** The condition for `AccountRow.isSocketOnly` of the account `a`. */
export const socketOnlySql: string = `(a.Host = 'localhost' AND (a.User IN ('root', '')
  OR a.plugin NOT IN (${quote([...passwordPlugins])}) OR COALESCE(a.authentication_string, '') = ''))`;

/**
 * The key `binraft` of the account `a`, without `applied`, which is the node's own digest of a
 * password. A value that is too large becomes a text, which is reported as wrong.
 */
const settingsSql = `COALESCE(IF(JSON_STORAGE_SIZE(a.User_attributes->'$.metadata.binraft') > 4096,
  '"a value of more than 4 KiB"',
  CAST(JSON_REMOVE(a.User_attributes->'$.metadata.binraft', '$.applied') AS CHAR)), '{}')`;

/**
 * Whether skipping from host to host in the key of `mysql.user` is cheaper than a scan. MySQL's own
 * choice rests on statistics that can date from a time when the table was small.
 */
export async function hasFewHosts(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<boolean> {
  const sql = `SELECT 1 AS found FROM mysql.user
    HAVING COUNT(DISTINCT Host) <= GREATEST(${fewHosts}, COUNT(*) / ${rowsPerSkip})`;
  return (await connection.query(sql, options)).length > 0;
}

/** Reads the accounts of these users, and the anonymous ones. */
export async function readAccounts(
  connection: SqlConnection,
  users: readonly string[],
  { skipsHosts = true, ...options }: { readonly timeoutMs: number; readonly skipsHosts?: boolean },
): Promise<readonly AccountRow[]> {
  const names = [...new Set([...users, ''])].filter((user) => storableName.test(user));
  // The key begins with the host. Only for a single name does MySQL skip from host to host.
  const groups = names.length > searchedUsersMax ? [names] : names.map((name) => [name]);
  const hint = skipsHosts && names.length <= searchedUsersMax ? 'SKIP_SCAN' : 'NO_SKIP_SCAN';
  const keys = groups.map(
    (group) =>
      `SELECT /*+ ${hint}(user) */ Host, User FROM mysql.user WHERE User IN (${quote(group)})`,
  );
  // The search for `k` reads no attributes, so the large ones of one account slow no other login.
  const sql = `SELECT a.User AS user, a.Host AS host, a.ssl_type, a.plugin,
      ${settingsSql} AS settings, IF(${socketOnlySql}, 'Y', 'N') AS socket_only,
      COALESCE(a.authentication_string, '') AS password,
      a.User_attributes->>'$.additional_password' AS retained,
      IF(a.User_attributes->'$.Password_locking.failed_login_attempts' > 0, 'Y', 'N') AS counts
    FROM (${keys.join(' UNION ')} LIMIT ${rowsMax}) k
      STRAIGHT_JOIN mysql.user a FORCE INDEX (PRIMARY) ON a.Host = k.Host AND a.User = k.User`;
  const rows = await connection.query(sql, options);
  if (rows.length === rowsMax) throw new RangeError(`there are ${rowsMax} such accounts or more`);
  return rows.map(accountOf);
}

/** Whether any account has a TLS requirement. This scans all accounts. */
export async function hasTlsAccounts(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<boolean> {
  const sql = "SELECT 1 AS found FROM mysql.user WHERE ssl_type <> '' LIMIT 1";
  return (await connection.query(sql, options)).length > 0;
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

function accountOf(row: SqlRow): AccountRow {
  const settings = textOf(row, 'settings');
  return {
    user: textOf(row, 'user'),
    host: textOf(row, 'host'),
    needsTls: textOf(row, 'ssl_type') !== '',
    isSocketOnly: textOf(row, 'socket_only') === 'Y',
    plugin: textOf(row, 'plugin'),
    storedPassword: textOf(row, 'password'),
    retainedPassword: textOf(row, 'retained'),
    countsFailures: textOf(row, 'counts') === 'Y',
    settings: settings === '{}' ? null : settings,
  };
}
