import { splitAccount } from '../../../base/account-name.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { ImportFinding } from './findings.ts';
import { changeGrants, type GrantTargets } from './grants.ts';

/** An account of the source server, as that server prints it. */
export interface OldAccount {
  /** `user@host`; the host is empty for a role of MariaDB. */
  readonly name: string;
  /** The answer to `SHOW CREATE USER`; empty for a role of MariaDB. */
  readonly definition: string;
  /** The answer to `SHOW GRANTS`. */
  readonly grants: readonly string[];
  /** The hash of its second password in hex, which `SHOW CREATE USER` leaves out. */
  readonly retainedHash?: string | undefined;
}

/** The accounts of the cluster, and what the importing account may do with them. */
export interface ClusterAccounts extends GrantTargets {
  /** The existing accounts, as `user@host`. */
  readonly existing: ReadonlySet<string>;
  /** The authentication plugins that the cluster's servers have. */
  readonly plugins: ReadonlySet<string>;
  readonly disabledPlugins?: ReadonlySet<string>;
  /** The cluster has a password policy, which refuses an account without a password. */
  readonly validatesPasswords?: boolean;
  /** A cutover will unlock the accounts, and until then they must stay locked. */
  readonly isFollowing?: boolean;
}

/** The accounts, as `user@host`, that may be definers in the cluster. */
export type Definers = Pick<ReadonlySet<string>, 'has'>;

export interface AccountStep {
  readonly what: string;
  readonly sql: string;
}

export interface PlannedAccounts {
  /** All accounts come before all grants, so the order of the accounts does not matter. */
  readonly steps: readonly AccountStep[];
  readonly findings: readonly ImportFinding[];
}

const ownAccounts =
  /^(?:(?:mariadb\.sys|mysql\.\w+|binraft|binraft-\w+|PUBLIC)@|root@(?:localhost|127\.0\.0\.1|::1)$)/;
/** The accounts with which managed services run their servers. */
const providerAccounts =
  /^(?:rds(?:admin|repladmin|proxyadmin)\w*|azure_superuser|aliyun_root|cloudsql(?:applier|export|import|oneshot|observabilityadmin|replica))@/;
export const accountName =
  "(?:`(?:[^`]|``)*`|'(?:[^']|'')*')(?:@(?:`(?:[^`]|``)*`|'(?:[^']|'')*'))?";
const defaultRoles = new RegExp(` DEFAULT ROLE (${accountName}(?:,\\s*${accountName})*)`);

/** Whether an account serves the source server itself, and no application. */
export function isServerAccount(name: string): boolean {
  return ownAccounts.test(name) || providerAccounts.test(name);
}

export function isProviderAccount(name: string): boolean {
  return providerAccounts.test(name);
}

/** Leaves out system accounts, and accounts that the cluster already has. */
export function importedAccounts(
  accounts: readonly OldAccount[],
  existing: ReadonlySet<string>,
): readonly OldAccount[] {
  return accounts.filter(
    ({ name }) => !ownAccounts.test(name) && whyLeftOut(name, existing) === null,
  );
}

function whyLeftOut(name: string, existing: ReadonlySet<string>): string | null {
  if (providerAccounts.test(name)) return 'not imported, because it belongs to the managed service';
  if (name.startsWith('root@'))
    return 'not imported; give its clients another account, such as the administrator';
  return existing.has(withHost(name))
    ? 'the account already exists in the cluster and is not changed'
    : null;
}

/** Plans the accounts with their passwords, their roles, and the privileges that can be granted. */
export function planAccounts(
  accounts: readonly OldAccount[],
  cluster: ClusterAccounts,
): PlannedAccounts {
  const imported = importedAccounts(accounts, cluster.existing);
  const findings = accounts.flatMap(({ name }): ImportFinding[] => {
    const why = ownAccounts.test(name) ? null : whyLeftOut(name, cluster.existing);
    return why === null ? [] : [{ kind: 'note', what: name, why }];
  });
  const made = imported.flatMap((account) =>
    creationOf(account, cluster, findings).map((sql) => ({ what: `account ${account.name}`, sql })),
  );
  const granted = imported.flatMap(({ name, grants }) =>
    changeGrants(grants, cluster).flatMap(({ statements, note }) => {
      if (note !== undefined) findings.push({ kind: 'note', what: name, why: note });
      return statements.map((sql) => ({ what: `privileges of ${name}`, sql }));
    }),
  );
  const roles = imported.flatMap(({ name, definition }) => {
    const [, list] = defaultRoles.exec(definition) ?? [];
    const sql = `ALTER USER ${quotedAccount(name)} DEFAULT ROLE ${list}`;
    return list === undefined ? [] : [{ what: `default roles of ${name}`, sql }];
  });
  return { steps: [...made, ...granted, ...roles], findings };
}

function creationOf(
  account: OldAccount,
  cluster: ClusterAccounts,
  findings: ImportFinding[],
): readonly string[] {
  const { disabledPlugins, isFollowing } = cluster;
  const { name, definition } = account;
  const quoted = quotedAccount(name);
  const create = `CREATE USER IF NOT EXISTS ${quoted}`;
  if (definition === '') return [`CREATE ROLE IF NOT EXISTS ${quoted}`];
  const { identified, plugin, hash, options } = partsOf(account);
  // Two statements are one step, because repeating only the second would lose a password.
  const both = account.retainedHash === undefined ? [] : [passwordStatements(account).join('; ')];
  if (canHavePassword(account, cluster)) return [`${create}${identified}${options}`, ...both];
  const random = `${create} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD`;
  // This is a role, which needs no password.
  if (identified !== '' && hash === undefined && options.includes(' ACCOUNT LOCK'))
    return [`${random}${options}`];
  const cause = cluster.plugins.has(plugin)
    ? 'the password policy refuses an empty password'
    : `MySQL can no longer read its password (${plugin})`;
  findings.push({
    kind: 'note',
    isLoss: true,
    what: name,
    why: `locked, because ${cause}; run ALTER USER … IDENTIFIED BY '…' ${isFollowing ? 'before the cutover, which unlocks it' : 'ACCOUNT UNLOCK'}`,
  });
  if (disabledPlugins?.has(plugin) && hash !== undefined)
    findings.push({
      kind: 'note',
      what: name,
      why: `to keep its password, add ${plugin}: ON to mysql.options before the import`,
    });
  const { limits, lifetime, later } = keptOptions(options);
  // The expiry shows that nobody has set a password yet. One statement cannot also set a lifetime.
  const expiry = isFollowing ? 'PASSWORD EXPIRE ' : '';
  if (lifetime === '') return [`${random} ${limits} ${expiry}ACCOUNT LOCK${later}`];
  return [
    `${random} ${limits} ${lifetime} ACCOUNT LOCK${later}`,
    ...(isFollowing ? [`ALTER USER ${quoted} PASSWORD EXPIRE`] : []),
  ];
}

export interface AccountParts {
  /** The clause with the plugin and the hash. */
  readonly identified: string;
  readonly plugin: string;
  /** The clause `AS …`; absent for an empty password. */
  readonly hash: string | undefined;
  /** The later clauses, without the default roles. */
  readonly options: string;
}

export function partsOf({ definition }: OldAccount): AccountParts {
  const rest = definition
    .replace(new RegExp(`^CREATE USER ${accountName}`), '')
    .replace(defaultRoles, '');
  const [identified = '', plugin = 'mysql_native_password', hash] =
    /^ IDENTIFIED WITH '([^']+)'( AS (?:0x[0-9A-F]+|'(?:[^'\\]|\\.|'')*'))?/i.exec(rest) ?? [];
  return { identified, plugin, hash, options: rest.slice(identified.length) };
}

/** Whether the cluster can give the account the password that it has at the source. */
export function canHavePassword(
  account: OldAccount,
  { plugins, validatesPasswords }: Pick<ClusterAccounts, 'plugins' | 'validatesPasswords'>,
): boolean {
  const { plugin, hash } = partsOf(account);
  const isEmpty = hash === undefined && plugin.endsWith('_password');
  return plugins.has(plugin) && !(isEmpty && validatesPasswords === true);
}

/** Gives an existing account of this name these passwords, and no other. */
export function passwordStatements(account: OldAccount): readonly string[] {
  const { plugin, hash = " AS ''", options } = partsOf(account);
  const alter = `ALTER USER ${quotedAccount(account.name)}`;
  const set = `${alter} IDENTIFIED WITH '${plugin}'`;
  const [expired = ''] = / PASSWORD EXPIRE(?= ACCOUNT)/.exec(options) ?? [];
  return account.retainedHash === undefined
    ? [`${alter} DISCARD OLD PASSWORD`, `${set}${hash}${expired}`]
    : [`${set} AS 0x${account.retainedHash}`, `${set}${hash} RETAIN CURRENT PASSWORD${expired}`];
}

export function isUnlocked({ definition }: OldAccount): boolean {
  return definition.includes(' ACCOUNT UNLOCK');
}

/**
 * The accounts that stay definers when a whole server is imported. One that is missing there must
 * not be replaced by the administrator, whose privileges its views and programs would get.
 */
export function serverDefiners(
  owners: ReadonlySet<string>,
  existing: ReadonlySet<string>,
): Definers {
  return {
    has: (name) =>
      owners.has(name) || (!ownAccounts.test(name) && whyLeftOut(name, existing) === null),
  };
}

/** The clauses of SHOW CREATE USER that do not depend on the password. */
export function keptOptions(options: string): Record<'limits' | 'lifetime' | 'later', string> {
  const [earlier = '', later = ''] = options.split(/ ACCOUNT (?:UN)?LOCK(.*)/s);
  const [requirement = ''] =
    /REQUIRE(?: (?:NONE|SSL|X509)|(?: (?:SUBJECT|ISSUER|CIPHER) '(?:[^'\\]|\\.|'')*')+)/i.exec(
      earlier,
    ) ?? [];
  const counts = earlier.match(/MAX_(?:\w+_PER_HOUR|USER_CONNECTIONS) \d+/g);
  const lifetimeClause = / ?(PASSWORD EXPIRE (?:NEVER|INTERVAL \d+ DAY))/;
  return {
    limits: counts === null ? requirement : `${requirement} WITH ${counts.join(' ')}`,
    lifetime: lifetimeClause.exec(options)?.[1] ?? '',
    later: later.replace(lifetimeClause, ''),
  };
}

/** The global privileges in the result of `SHOW GRANTS`. */
export function grantablePrivileges(grants: readonly string[]): ReadonlySet<string> {
  const lists = grants.flatMap((grant) => /^GRANT (.*) ON \*\.\* TO /is.exec(grant)?.[1] ?? []);
  return new Set(lists.flatMap((list) => list.toUpperCase().split(/,\s*/)));
}

function withHost(name: string): string {
  return name.endsWith('@') ? `${name}%` : name;
}

/** For an account in the form `user@host`. */
export function userOf(name: string): string {
  return splitAccount(name).user;
}

export function quotedAccount(name: string): string {
  const { user, host } = splitAccount(name);
  return [user, host || '%'].map(quoteName).join('@');
}
