import { randomBytes, timingSafeEqual } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { escape as quote } from 'mysql2';
import { utf8 } from '../../../base/bytes.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { slowDigest } from '../../../base/slow-digest.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { importRole, killRole } from '../../formats/protocol/kill-role.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { MySqlServerError } from '../errors.ts';
import { isHashOf, newHashOf } from './stored-password.ts';

export interface AppAccount {
  readonly user: string;
  /** The password from the password file. */
  readonly password: string;
  /** When that file was last written, on the wall clock; 0 or absent if unknown. */
  readonly writtenMs?: number;
  /** The account may create other accounts, and grant its own privileges. */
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
 * The additional privileges of an administrator. They exclude whatever could detach a server from
 * its cluster, even from a stored program: settings, replication, GTIDs, plugins, shutdown, RELOAD
 * (which allows RESET BINARY LOGS) and SYSTEM_USER (which protects the nodes' accounts).
 */
const administrativePrivileges = [
  'CREATE USER',
  'CREATE ROLE',
  'DROP ROLE',
  'PROCESS',
  'REPLICATION CLIENT',
].join(', ');
/** The administrator's dynamic privileges. Not every MySQL version has all of them. */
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
 * Version 0.2.0 and earlier did not give administrators these privileges, so they are granted once.
 * The attribute records that, so that a privilege which a DBA then revokes stays revoked. It is
 * outside the attribute `binraft`, whose unknown keys those versions report as wrong limits.
 */
const addedPrivileges = 'REPLICATION SLAVE';
const addedDynamicPrivileges: readonly string[] = ['APPLICATION_PASSWORD_ADMIN', 'BACKUP_ADMIN'];
const addedAttribute = { binraftPrivileges: 1 } as const;
/** All global privileges of a new administrator, in any version of MySQL. */
export const administratorPrivileges: ReadonlySet<string> = new Set([
  ...`${privileges}, SHOW DATABASES, ${administrativePrivileges}, ${addedPrivileges}`.split(', '),
  ...dynamicPrivileges,
  ...addedDynamicPrivileges,
]);
/** The administrator's privileges on the `mysql` schema, which a dump of all databases needs. */
const readingPrivileges = ['SELECT', 'LOCK TABLES', 'SHOW VIEW', 'EVENT'].join(', ');
/** The administrator may truncate and fill these tables, as `mysql_tzinfo_to_sql` does. */
const timeZoneTables = [
  'time_zone',
  'time_zone_name',
  'time_zone_transition',
  'time_zone_transition_type',
];

/** The password is too weak for `validate_password`, or is in the account's history. */
const policyErrors: readonly (number | null)[] = [
  ErrorNumber.notValidPassword,
  ErrorNumber.credentialsContradictToHistory,
];
/** A statement that waits for a user's lock would hold up a switchover. It is tried again later. */
const lockWaitSeconds = 1;
/** Each statement waits for a quorum. */
const statementTimeoutMs = scaledDeadline(30_000);

export interface MatchedMark {
  readonly mark: string;
  readonly password: string;
}

interface EnsureOptions {
  readonly account: AppAccount;
  /** `ensureAppAccount` shortens its `lock_wait_timeout`. */
  readonly control: SqlConnection;
  /** Caches, for each user, the last digest that matched a password. */
  readonly matches: Map<string, MatchedMark>;
}

/** The state of an existing account. */
export interface FoundAccount {
  /** The digest of the password that was last applied from the file; null if none is recorded. */
  readonly mark: string | null;
  readonly isLocked: boolean;
  /**
   * The account has the partial revoke on `mysql.*`, which it gets shortly before it is unlocked.
   */
  readonly isComplete: boolean;
  /** It lacks `addedAttribute`, and nobody has taken away its right to administer accounts. */
  readonly isDuePrivileges: boolean;
  readonly passwordChangedMs: number;
  /** The hashes of its password and of the retained one. Each is empty if there is none. */
  readonly hashes: readonly string[];
}

/**
 * Creates the application account on a writable server, or applies the password file if that has
 * changed. Other changes made by SQL are kept. A salted digest of the applied password is stored in
 * the account's attributes, so that it replicates to every future primary and is dropped with the
 * account.
 */
export async function ensureAppAccount(options: EnsureOptions): Promise<void> {
  const { account, control } = options;
  const name = `${quote(account.user)}@'%'`;
  const run = async (sql: string): Promise<void> => {
    await control.query(sql, { timeoutMs: statementTimeoutMs });
  };
  const grant = async (fixed: readonly string[], dynamic: readonly string[]): Promise<void> => {
    const names = [...fixed, ...(await knownPrivileges(control, dynamic))];
    await run(`GRANT ${names.join(', ')} ON *.* TO ${name} WITH GRANT OPTION`);
  };
  const setPassword = async (clauses: string): Promise<void> => {
    const alter = `ALTER USER ${name} IDENTIFIED WITH caching_sha2_password`;
    try {
      await run(`${alter} BY ${quote(account.password)} ${clauses}`);
    } catch (thrown) {
      if (!(thrown instanceof MySqlServerError && policyErrors.includes(thrown.serverErrorNumber)))
        throw thrown;
      // The file decides. MySQL applies no policy to a hash, and the account keeps its policy.
      await run(`${alter} AS ${quote(await hashInServerFormat(options))} ${clauses}`);
    }
  };
  await run(`SET SESSION lock_wait_timeout = ${lockWaitSeconds}`);
  const found = await findAccount(options);
  if (found === null || isUnfinished(found)) {
    // A password policy refuses an empty password, and does not apply to a generated one.
    await run(
      `CREATE USER IF NOT EXISTS ${name} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD ACCOUNT LOCK`,
    );
    // Without seeing `mysql`, mysqldump leaves out all databases, and says nothing.
    await run(`GRANT ${privileges}, SHOW DATABASES ON *.* TO ${name}`);
    if (account.isAdministrator === true) {
      const dynamic = [...dynamicPrivileges, ...addedDynamicPrivileges];
      await grant([administrativePrivileges, addedPrivileges], dynamic);
    }
    // The `mysql` schema holds accounts and replication state. `partial_revokes` allows excluding
    // it from a global grant.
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
    await setPassword(`ACCOUNT UNLOCK ${await attributeClauseOf(account)}`);
    return;
  }
  if (account.isAdministrator === true && found.isDuePrivileges) {
    // Changes nothing here. An external replica without the account would stop at the GRANT.
    await run(`CREATE ROLE IF NOT EXISTS ${name}`);
    await grant([addedPrivileges], addedDynamicPrivileges);
    await run(`ALTER USER ${name} ATTRIBUTE '${JSON.stringify(addedAttribute)}'`);
  }
  if (found.mark !== null && (await isMarkOf(found.mark, options))) return;
  if (found.mark !== null || (await isFileNewer(found, options))) {
    await setPassword(await attributeClauseOf(account));
    return;
  }
  await run(`ALTER USER ${name} ${await attributeClauseOf(account)}`);
}

/**
 * Computes in advance the slow digest that `ensureAppAccount` would need in a failover. It changes
 * nothing on the server.
 */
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

/**
 * Whether the account's creation was interrupted. An account that was locked on purpose is
 * complete.
 */
export function isUnfinished({ mark, isLocked, isComplete }: FoundAccount): boolean {
  return mark === null && isLocked && !isComplete;
}

/**
 * For an account without a digest, which SQL or version 0.1.0a has created: whether the file
 * has a newer password.
 */
async function isFileNewer(found: FoundAccount, options: EnsureOptions): Promise<boolean> {
  const { password, writtenMs = 0 } = options.account;
  if (writtenMs <= found.passwordChangedMs) return false;
  const matches = await Promise.all(found.hashes.map((hash) => isHashOf(hash, utf8(password))));
  return !matches.includes(true);
}

/** Older versions of MySQL have no choice of formats. */
async function hashInServerFormat({ account, control }: EnsureOptions): Promise<string> {
  const [row] = await control.query(
    `SELECT @@caching_sha2_password_digest_rounds AS rounds,
       (SELECT VARIABLE_VALUE FROM performance_schema.global_variables
         WHERE VARIABLE_NAME = 'caching_sha2_password_storage_format') AS format`,
    { timeoutMs: statementTimeoutMs },
  );
  const format = textOf(row, 'format') === 'PBKDF2_SHA512' ? 'B' : 'A';
  return await newHashOf(utf8(account.password), { format, rounds: Number(textOf(row, 'rounds')) });
}

async function findAccount({ account, control }: EnsureOptions): Promise<FoundAccount | null> {
  const [row] = await control.query(
    `SELECT User_attributes->>'$.metadata.binraft.applied' AS mark, account_locked AS locked,
       JSON_CONTAINS_PATH(User_attributes, 'one', '$.Restrictions') AS complete,
       Create_user_priv = 'Y' AND Grant_priv = 'Y'
         AND User_attributes->'$.metadata.binraftPrivileges' IS NULL AS due,
       UNIX_TIMESTAMP(password_last_changed) AS changed, authentication_string AS password,
       User_attributes->>'$.additional_password' AS retained
     FROM mysql.user WHERE User = ? AND Host = '%'`,
    { values: [account.user], timeoutMs: statementTimeoutMs },
  );
  return row === undefined ? null : foundAccountOf(row);
}

function foundAccountOf(row: SqlRow): FoundAccount {
  const { mark, locked, complete, due, changed } = row;
  return {
    mark: typeof mark === 'string' && mark !== '' ? mark : null,
    isLocked: locked === 'Y',
    isComplete: Number(complete) === 1,
    isDuePrivileges: Number(due) === 1,
    passwordChangedMs: Number(changed) * 1000,
    hashes: [textOf(row, 'password'), textOf(row, 'retained')],
  };
}

const saltBytes = 12;
const digestBytes = 24;

/** The digest is slow, so that a user who can read accounts cannot guess the password. */
async function attributeClauseOf({ password, isAdministrator }: AppAccount): Promise<string> {
  const salt = randomBytes(saltBytes);
  const digest = await slowDigest(password, salt, digestBytes);
  const applied = `${salt.toString('base64url')}.${digest.toString('base64url')}`;
  return `ATTRIBUTE ${quote(JSON.stringify({ binraft: { applied }, ...(isAdministrator && addedAttribute) }))}`;
}

async function isMarkOf(mark: string, { account, matches }: EnsureOptions): Promise<boolean> {
  const { user, password } = account;
  if (isDeepStrictEqual(matches.get(user), { mark, password })) return true;
  const [salt = '', storedDigest = ''] = mark.split('.');
  const digest = await slowDigest(password, Buffer.from(salt, 'base64url'), digestBytes);
  const expected = Buffer.from(storedDigest, 'base64url');
  const isMatch = expected.length === digestBytes && timingSafeEqual(expected, digest);
  if (isMatch) matches.set(user, { mark, password });
  return isMatch;
}
