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
const accountName = "(?:`(?:[^`]|``)*`|'(?:[^']|'')*')(?:@(?:`(?:[^`]|``)*`|'(?:[^']|'')*'))?";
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
  { plugins, disabledPlugins, isFollowing, validatesPasswords }: ClusterAccounts,
  findings: ImportFinding[],
): readonly string[] {
  const { name, definition } = account;
  const quoted = quotedAccount(name);
  const create = `CREATE USER IF NOT EXISTS ${quoted}`;
  if (definition === '') return [`CREATE ROLE IF NOT EXISTS ${quoted}`];
  const rest = definition
    .replace(new RegExp(`^CREATE USER ${accountName}`), '')
    .replace(defaultRoles, '');
  const [identified = '', plugin = 'mysql_native_password', hash] =
    /^ IDENTIFIED WITH '([^']+)'( AS (?:0x[0-9A-F]+|'(?:[^'\\]|\\.|'')*'))?/i.exec(rest) ?? [];
  const isRefused =
    validatesPasswords === true && hash === undefined && plugin.endsWith('_password');
  const options = rest.slice(identified.length);
  if (plugins.has(plugin) && !isRefused)
    return [`${create}${rest}`, ...bothPasswords(account, plugin, identified)];
  const random = `${create} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD`;
  // This is a role, which needs no password.
  if (identified !== '' && hash === undefined && options.includes(' ACCOUNT LOCK'))
    return [`${random}${options}`];
  const cause = isRefused
    ? 'the password policy refuses an empty password'
    : `MySQL can no longer read its password (${plugin})`;
  findings.push({
    kind: 'note',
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

/** The two statements are one step, because repeating only the second would lose a password. */
function bothPasswords(
  { name, definition, retainedHash }: OldAccount,
  plugin: string,
  identified: string,
): readonly string[] {
  if (retainedHash === undefined) return [];
  const alter = `ALTER USER ${quotedAccount(name)}`;
  const [expired = ''] = / PASSWORD EXPIRE(?= ACCOUNT)/.exec(definition) ?? [];
  return [
    `${alter} IDENTIFIED WITH '${plugin}' AS 0x${retainedHash}; ${alter}${identified} RETAIN CURRENT PASSWORD${expired}`,
  ];
}

/** The clauses of SHOW CREATE USER that do not depend on the password. */
function keptOptions(options: string): Record<'limits' | 'lifetime' | 'later', string> {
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

export function quotedAccount(name: string): string {
  const at = name.lastIndexOf('@');
  const parts = [name.slice(0, at), name.slice(at + 1) || '%'];
  return parts.map(quoteName).join('@');
}
