import { escape as quote } from 'mysql2';
import { utf8 } from '../../../base/bytes.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { importRole, killRole } from '../../formats/protocol/kill-role.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { MySqlServerError } from '../errors.ts';
import { findMark, type KnownMarks, markOf, readHistory, writeHistory } from './password-record.ts';
import { isHashOf, newHashOf } from './stored-password.ts';

export interface AppAccount {
  readonly user: string;
  /** The password from the password file. */
  readonly password: string;
  /** When that file was last written, on the wall clock; 0 or absent if unknown. */
  readonly writtenMs?: number;
  /** The account may create other accounts, and grant its own privileges. */
  readonly isAdministrator?: boolean;
  /** The account is not in MySQL, so only its password is recorded. */
  readonly isFileOnly?: boolean;
}

/** `outdated`: the file's password is not the account's, and will not be applied. */
export type AccountOutcome = 'settled' | 'outdated';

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
 * outside the attribute `binraft`, whose unknown keys count as wrong limits.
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

interface EnsureOptions {
  readonly account: AppAccount;
  /** `ensureAppAccount` shortens its `lock_wait_timeout`. */
  readonly control: SqlConnection;
  readonly matches: KnownMarks;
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
 * Creates an account on a writable server, once in the life of the data, or applies a new password
 * from its file. What SQL has changed or dropped stays so.
 */
export async function ensureAppAccount(options: EnsureOptions): Promise<AccountOutcome> {
  const { account, control } = options;
  await run(options, `SET SESSION lock_wait_timeout = ${lockWaitSeconds}`);
  if (account.isFileOnly === true) return await recordFileOnly(options);
  const key = { section: 'accounts', user: account.user } as const;
  const history = await readHistory(control, key);
  const found = await findAccount(control, account.user);
  if (history === null && (found === null || isUnfinished(found))) {
    await writeHistory(control, key, { marks: [await createAccount(options)] });
    return 'settled';
  }
  if (found === null) return 'settled';
  // An account that SQL has created again has no mark, and keeps the privileges that it was given.
  if (history === null || found.mark !== null) await addDuePrivileges(found, options);
  // Version 0.7.0 and earlier keep only the last mark, and only in the account.
  const marks = [...new Set([found.mark ?? [], history?.marks ?? []].flat())];
  if (marks.length !== history?.marks.length) await writeHistory(control, key, { marks });
  return await followFile({ ...found, marks }, options);
}

/** A password is applied only if no file has had it before, and its file is the latest word. */
async function followFile(
  found: FoundAccount & { readonly marks: readonly string[] },
  options: EnsureOptions,
): Promise<AccountOutcome> {
  const { account, control, matches } = options;
  const { user, password, writtenMs = 0 } = account;
  const used = await findMark(password, found.marks, matches);
  if (used === found.mark) return 'settled';
  const mark = used ?? (await markOf(password, found.marks[0], matches));
  const [isCurrent, isRetained] = await Promise.all(
    found.hashes.map((hash) => isHashOf(hash, utf8(password))),
  );
  const isNewer = writtenMs === 0 ? found.mark !== null : writtenMs > found.passwordChangedMs;
  const isDue = used === undefined && isNewer && !isCurrent && !isRetained;
  const isMarked = isCurrent || found.mark === null;
  if (isDue) await setPassword(options, attributeClauseOf(account, mark));
  else if (isMarked)
    await run(options, `ALTER USER ${nameOf(account)} ${attributeClauseOf(account, mark)}`);
  if (used === undefined)
    await writeHistory(control, { section: 'accounts', user }, { marks: [mark, ...found.marks] });
  return isDue || isMarked || isRetained ? 'settled' : 'outdated';
}

/** The newest file has the valid password. Each node refuses the others. */
async function recordFileOnly(options: EnsureOptions): Promise<AccountOutcome> {
  const { account, control, matches } = options;
  const key = { section: 'consumers', user: account.user } as const;
  const { marks = [], writtenMs: newestMs = 0 } = (await readHistory(control, key)) ?? {};
  if ((await findMark(account.password, marks, matches)) !== undefined) return 'settled';
  const mark = await markOf(account.password, marks[0], matches);
  const [row] = await control.query('SELECT UNIX_TIMESTAMP(NOW(3)) AS now', {
    timeoutMs: statementTimeoutMs,
  });
  // A file that is dated in the future would keep every later password out.
  const nowMs = Number(row?.['now']) * 1000;
  const writtenMs = Math.floor(Math.min(account.writtenMs || nowMs, nowMs));
  await writeHistory(control, key, {
    marks: marks.toSpliced(writtenMs >= newestMs ? 0 : 1, 0, mark),
    writtenMs: Math.max(writtenMs, newestMs),
  });
  return 'settled';
}

/** The account stays locked until it is complete. Returns the mark of its password. */
async function createAccount(options: EnsureOptions): Promise<string> {
  const { account, matches } = options;
  const name = nameOf(account);
  const runAll = async (...statements: readonly string[]): Promise<void> => {
    for (const sql of statements) await run(options, sql);
  };
  await runAll(
    // A password policy refuses an empty password, and does not apply to a generated one.
    `CREATE USER IF NOT EXISTS ${name} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD ACCOUNT LOCK`,
    // Without seeing `mysql`, mysqldump leaves out all databases, and says nothing.
    `GRANT ${privileges}, SHOW DATABASES ON *.* TO ${name}`,
  );
  if (account.isAdministrator === true) {
    const dynamic = [...dynamicPrivileges, ...addedDynamicPrivileges];
    await grant(options, [administrativePrivileges, addedPrivileges], dynamic);
  }
  // The `mysql` schema holds accounts and replication state. `partial_revokes` allows excluding
  // it from a global grant.
  await runAll(`REVOKE ${privileges} ON \`mysql\`.* FROM ${name}`);
  if (account.isAdministrator === true)
    await runAll(
      `GRANT ${readingPrivileges} ON \`mysql\`.* TO ${name}`,
      ...timeZoneTables.map((table) => `GRANT INSERT, DROP ON \`mysql\`.${table} TO ${name}`),
      `CREATE ROLE IF NOT EXISTS '${importRole}', '${killRole}'`,
      `GRANT CONNECTION_ADMIN ON *.* TO '${killRole}' WITH GRANT OPTION`,
      `GRANT REPLICATION_APPLIER ON *.* TO '${importRole}'`,
      `GRANT '${importRole}', '${killRole}' TO ${name}`,
    );
  const mark = await markOf(account.password, undefined, matches);
  await setPassword(options, `ACCOUNT UNLOCK ${attributeClauseOf(account, mark)}`);
  return mark;
}

async function addDuePrivileges(found: FoundAccount, options: EnsureOptions): Promise<void> {
  if (options.account.isAdministrator !== true || !found.isDuePrivileges) return;
  const name = nameOf(options.account);
  // Changes nothing here. An external replica without the account would stop at the GRANT.
  await run(options, `CREATE ROLE IF NOT EXISTS ${name}`);
  await grant(options, [addedPrivileges], addedDynamicPrivileges);
  await run(options, `ALTER USER ${name} ATTRIBUTE '${JSON.stringify(addedAttribute)}'`);
}

async function grant(
  options: EnsureOptions,
  fixed: readonly string[],
  dynamic: readonly string[],
): Promise<void> {
  const names = [...fixed, ...(await knownPrivileges(options.control, dynamic))].join(', ');
  await run(options, `GRANT ${names} ON *.* TO ${nameOf(options.account)} WITH GRANT OPTION`);
}

async function setPassword(options: EnsureOptions, clauses: string): Promise<void> {
  const { account } = options;
  const alter = `ALTER USER ${nameOf(account)} IDENTIFIED WITH caching_sha2_password`;
  try {
    await run(options, `${alter} BY ${quote(account.password)} ${clauses}`);
  } catch (thrown) {
    if (!(thrown instanceof MySqlServerError && policyErrors.includes(thrown.serverErrorNumber)))
      throw thrown;
    // The file decides. MySQL applies no policy to a hash, and the account keeps its policy.
    await run(options, `${alter} AS ${quote(await hashInServerFormat(options))} ${clauses}`);
  }
}

async function run({ control }: EnsureOptions, sql: string): Promise<void> {
  await control.query(sql, { timeoutMs: statementTimeoutMs });
}

function nameOf({ user }: AppAccount): string {
  return `${quote(user)}@'%'`;
}

/**
 * Computes in advance the slow digest that `ensureAppAccount` would need in a failover. It changes
 * nothing on the server.
 */
export async function previewAppAccount(options: EnsureOptions): Promise<void> {
  const { account, control, matches } = options;
  const { user, password, isFileOnly } = account;
  const history = await readHistory(control, {
    section: isFileOnly ? 'consumers' : 'accounts',
    user,
  });
  await findMark(password, history?.marks ?? [], matches);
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

export async function findAccount(
  control: SqlConnection,
  user: string,
): Promise<FoundAccount | null> {
  const [row] = await control.query(
    `SELECT User_attributes->>'$.metadata.binraft.applied' AS mark, account_locked AS locked,
       JSON_CONTAINS_PATH(User_attributes, 'one', '$.Restrictions') AS complete,
       Create_user_priv = 'Y' AND Grant_priv = 'Y'
         AND User_attributes->'$.metadata.binraftPrivileges' IS NULL AS due,
       UNIX_TIMESTAMP(password_last_changed) AS changed, authentication_string AS password,
       User_attributes->>'$.additional_password' AS retained
     FROM mysql.user WHERE User = ? AND Host = '%'`,
    { values: [user], timeoutMs: statementTimeoutMs },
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

/** Version 0.7.0 applies its file unless the account has the mark of that password. */
function attributeClauseOf({ isAdministrator }: AppAccount, applied: string): string {
  return `ATTRIBUTE ${quote(JSON.stringify({ binraft: { applied }, ...(isAdministrator && addedAttribute) }))}`;
}
