import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import { isDeepStrictEqual, promisify } from 'node:util';
import { escape as quote } from 'mysql2';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { importRole, killRole } from '../../formats/protocol/kill-role.ts';
import { MySqlServerError } from './errors.ts';
import { SqlConnection } from './sql-connection.ts';
import type { OpenSqlSession, SqlRow } from './sql-session.ts';

export interface AppAccount {
  readonly user: string;
  /** As the password file has it. */
  readonly password: string;
  /** Wall clock at which that file was last written; 0 or absent when that is unknown. */
  readonly writtenMs?: number;
  /** It may make accounts and grant what it has. */
  readonly isAdministrator?: boolean;
}

/**
 * Privileges over data and schemas, none over the server (MySQL manual, "Privileges Provided by
 * MySQL").
 */
const privileges = [
  'SELECT',
  'INSERT',
  'UPDATE',
  'DELETE',
  'CREATE',
  'DROP',
  'REFERENCES',
  'INDEX',
  'ALTER',
  'CREATE TEMPORARY TABLES',
  'LOCK TABLES',
  'EXECUTE',
  'CREATE VIEW',
  'SHOW VIEW',
  'CREATE ROUTINE',
  'ALTER ROUTINE',
  'EVENT',
  'TRIGGER',
].join(', ');

/**
 * What an administrator has besides. Left out is what a server could be taken from its cluster
 * with, within a stored program too: settings, replication, GTIDs, plugins, shutdown, RELOAD,
 * which allows RESET BINARY LOGS, and SYSTEM_USER, which protects the accounts of the nodes.
 */
const administrativePrivileges = [
  'CREATE USER',
  'CREATE ROLE',
  'DROP ROLE',
  'PROCESS',
  'REPLICATION CLIENT',
].join(', ');
/** Those of them that not every version has. */
const dynamicPrivileges: readonly string[] = [
  'ALLOW_NONEXISTENT_DEFINER',
  'FLUSH_OPTIMIZER_COSTS',
  'FLUSH_PRIVILEGES',
  'FLUSH_STATUS',
  'FLUSH_TABLES',
  'FLUSH_USER_RESOURCES',
  'ROLE_ADMIN',
  'SET_ANY_DEFINER',
  'SET_USER_ID',
  'SHOW_ROUTINE',
];
/**
 * What the administrators of earlier releases lack, and get once. The attribute notes that, so that
 * a privilege which a DBA then revokes stays revoked. It is outside the attribute `binraft`, whose
 * unknown keys those releases report as wrong limits.
 */
const addedPrivileges = 'REPLICATION SLAVE';
const addedDynamicPrivileges: readonly string[] = ['APPLICATION_PASSWORD_ADMIN', 'BACKUP_ADMIN'];
const addedAttribute = { binraftPrivileges: 1 } as const;
/** What it may do in `mysql`, as a dump of all databases reads it, events too. */
const readingPrivileges = ['SELECT', 'LOCK TABLES', 'SHOW VIEW', 'EVENT'].join(', ');
/** Who fills them may empty them first, as `mysql_tzinfo_to_sql` does. */
const timeZoneTables = [
  'time_zone',
  'time_zone_name',
  'time_zone_transition',
  'time_zone_transition_type',
];

const loginRefused = 1045;
const loginLocked = 3118;
/** Each statement waits for a quorum. */
const statementTimeoutMs = scaledDeadline(30_000);

export interface MatchedMark {
  readonly mark: string;
  readonly password: string;
}

interface EnsureOptions {
  readonly account: AppAccount;
  readonly control: SqlConnection;
  /** For each user, the last mark that was found to be that of a password. */
  readonly matches: Map<string, MatchedMark>;
  readonly socketPath: string;
  readonly clock: Clock;
  readonly openSession?: OpenSqlSession;
}

/** What a server tells of an account that exists. */
export interface FoundAccount {
  /** Of the password that a file last gave it; null where none is noted. */
  readonly mark: string | null;
  readonly isLocked: boolean;
  /** It has the exception for `mysql.*`, which it gets last but for being unlocked. */
  readonly isComplete: boolean;
  /** It lacks `addedAttribute`, and nobody has taken away its right to administer accounts. */
  readonly isDuePrivileges: boolean;
  readonly passwordChangedMs: number;
}

/**
 * Makes the account apps log in with on a writable server, or gives it the password of its file if
 * that has changed since it was last applied. Whatever else somebody did to it by SQL stays. What
 * was applied is noted, as a salted digest, in the account itself: so each node knows it that may
 * be the next primary, and it goes when the account goes.
 */
export async function ensureAppAccount(options: EnsureOptions): Promise<void> {
  const { account, control } = options;
  const name = `${quote(account.user)}@'%'`;
  const identified = `IDENTIFIED WITH caching_sha2_password BY ${quote(account.password)}`;
  const run = async (sql: string): Promise<void> => {
    await control.query(sql, { timeoutMs: statementTimeoutMs });
  };
  const grant = async (fixed: readonly string[], dynamic: readonly string[]): Promise<void> => {
    const names = [...fixed, ...(await knownPrivileges(control, dynamic))];
    await run(`GRANT ${names.join(', ')} ON *.* TO ${name} WITH GRANT OPTION`);
  };
  const found = await findAccount(options);
  if (found === null || isUnfinished(found)) {
    // The password comes last: under `password_history` it could not be set twice.
    await run(
      `CREATE USER IF NOT EXISTS ${name} IDENTIFIED WITH caching_sha2_password ACCOUNT LOCK`,
    );
    // Without seeing `mysql`, mysqldump leaves out all databases, and says nothing.
    await run(`GRANT ${privileges}, SHOW DATABASES ON *.* TO ${name}`);
    if (account.isAdministrator === true) {
      const dynamic = [...dynamicPrivileges, ...addedDynamicPrivileges];
      await grant([administrativePrivileges, addedPrivileges], dynamic);
    }
    // Accounts and replication live there; `partial_revokes` lets an exception stand against a
    // grant on everything.
    await run(`REVOKE ${privileges} ON \`mysql\`.* FROM ${name}`);
    if (account.isAdministrator === true) {
      await run(`GRANT ${readingPrivileges} ON \`mysql\`.* TO ${name}`);
      for (const table of timeZoneTables)
        await run(`GRANT INSERT, DROP ON \`mysql\`.${table} TO ${name}`);
      await run(`CREATE ROLE IF NOT EXISTS '${importRole}', '${killRole}'`);
      await run(`GRANT CONNECTION_ADMIN ON *.* TO '${killRole}' WITH GRANT OPTION`);
      await run(`GRANT REPLICATION_APPLIER ON *.* TO '${importRole}'`);
      await run(`GRANT '${importRole}', '${killRole}' TO ${name}`);
    }
    await run(`ALTER USER ${name} ${identified} ACCOUNT UNLOCK ${await noteOf(account)}`);
    return;
  }
  if (account.isAdministrator === true && found.isDuePrivileges) {
    // Changes nothing here. An external replica without the account would stop at the GRANT.
    await run(`CREATE ROLE IF NOT EXISTS ${name}`);
    await grant([addedPrivileges], addedDynamicPrivileges);
    await run(`ALTER USER ${name} ATTRIBUTE '${JSON.stringify(addedAttribute)}'`);
  }
  if (found.mark !== null && (await isMarkOf(found.mark, options))) return;
  if (found.mark !== null || (await isFileNews(found, options))) {
    await run(`ALTER USER ${name} ${identified} ${await noteOf(account)}`);
    return;
  }
  await run(`ALTER USER ${name} ${await noteOf(account)}`);
}

/** Only reads. It computes the slow digest that `ensureAppAccount` would need in a failover. */
export async function previewAppAccount(options: EnsureOptions): Promise<void> {
  const mark = (await findAccount(options))?.mark ?? null;
  if (mark !== null) await isMarkOf(mark, options);
}

/** Those of the dynamic privileges that this version of MySQL has. */
async function knownPrivileges(
  control: SqlConnection,
  names: readonly string[],
): Promise<readonly string[]> {
  const rows = await control.query(
    'SELECT DISTINCT PRIV AS name FROM mysql.global_grants WHERE FIND_IN_SET(PRIV, ?)',
    { values: [names.join(',')], timeoutMs: statementTimeoutMs },
  );
  return rows.map((row) => String(row['name']));
}

/** Its making was interrupted. Whoever locks an account on purpose locks a complete one. */
export function isUnfinished({ mark, isLocked, isComplete }: FoundAccount): boolean {
  return mark === null && isLocked && !isComplete;
}

/**
 * Of an account without a note, made by SQL or by a version that took none: whichever was written
 * last counts.
 */
async function isFileNews(found: FoundAccount, options: EnsureOptions): Promise<boolean> {
  const { writtenMs = 0 } = options.account;
  return writtenMs > found.passwordChangedMs && !(await canLogIn(options));
}

async function findAccount({ account, control }: EnsureOptions): Promise<FoundAccount | null> {
  const [row] = await control.query(
    `SELECT User_attributes->>'$.metadata.binraft.applied' AS mark, account_locked AS locked,
       JSON_CONTAINS_PATH(User_attributes, 'one', '$.Restrictions') AS complete,
       Create_user_priv = 'Y' AND Grant_priv = 'Y'
         AND User_attributes->'$.metadata.binraftPrivileges' IS NULL AS due,
       UNIX_TIMESTAMP(password_last_changed) AS changed
     FROM mysql.user WHERE User = ? AND Host = '%'`,
    { values: [account.user], timeoutMs: statementTimeoutMs },
  );
  return row === undefined ? null : foundAccountOf(row);
}

function foundAccountOf({ mark, locked, complete, due, changed }: SqlRow): FoundAccount {
  return {
    mark: typeof mark === 'string' && mark !== '' ? mark : null,
    isLocked: locked === 'Y',
    isComplete: Number(complete) === 1,
    isDuePrivileges: Number(due) === 1,
    passwordChangedMs: Number(changed) * 1000,
  };
}

/** Slow on purpose: whoever may read accounts shall not find the password by trying. */
const digestOf = promisify(scrypt) as (
  password: string,
  salt: Buffer,
  length: number,
) => Promise<Buffer>;
const saltBytes = 12;
const digestBytes = 24;

async function noteOf({ password, isAdministrator }: AppAccount): Promise<string> {
  const salt = randomBytes(saltBytes);
  const digest = await digestOf(password, salt, digestBytes);
  const applied = `${salt.toString('base64url')}.${digest.toString('base64url')}`;
  return `ATTRIBUTE ${quote(JSON.stringify({ binraft: { applied }, ...(isAdministrator && addedAttribute) }))}`;
}

async function isMarkOf(mark: string, { account, matches }: EnsureOptions): Promise<boolean> {
  const { user, password } = account;
  if (isDeepStrictEqual(matches.get(user), { mark, password })) return true;
  const [salt = '', noted = ''] = mark.split('.');
  const digest = await digestOf(password, Buffer.from(salt, 'base64url'), digestBytes);
  const expected = Buffer.from(noted, 'base64url');
  const isMatch = expected.length === digestBytes && timingSafeEqual(expected, digest);
  if (isMatch) matches.set(user, { mark, password });
  return isMatch;
}

async function canLogIn(options: EnsureOptions): Promise<boolean> {
  const { account, socketPath, clock, openSession } = options;
  const endpoint = { kind: 'socket', path: socketPath } as const;
  const connection = new SqlConnection({ ...account, endpoint }, clock, openSession);
  try {
    await connection.open({ timeoutMs: statementTimeoutMs });
    return true;
  } catch (error) {
    if (error instanceof MySqlServerError && isRefusal(error)) return false;
    throw error;
  } finally {
    connection.close();
  }
}

function isRefusal(error: MySqlServerError): boolean {
  return error.serverErrorNumber === loginRefused || error.serverErrorNumber === loginLocked;
}
