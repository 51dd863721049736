import { quoteName } from '../../../base/quote-name.ts';
import type { ImportFinding } from './findings.ts';

/** An account of the source server, as that server prints it. */
export interface OldAccount {
  /** `user@host`; the host is empty for a role of MariaDB. */
  readonly name: string;
  /** The answer to `SHOW CREATE USER`; empty for a role of MariaDB. */
  readonly definition: string;
  /** The answer to `SHOW GRANTS`. */
  readonly grants: readonly string[];
}

/** The accounts of the cluster, and what the importing account may do with them. */
export interface ClusterAccounts {
  /** The existing accounts, as `user@host`. */
  readonly existing: ReadonlySet<string>;
  /** The global privileges that may be granted, in upper case. */
  readonly grantable: ReadonlySet<string>;
  /** The authentication plugins that the cluster's servers have. */
  readonly plugins: ReadonlySet<string>;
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

const ownUsers = /^(?:root|mariadb\.sys|mysql\.\w+|binraft|binraft-\w+|PUBLIC)@/;
const everyPrivilege = /^ALL(?: PRIVILEGES)?$/i;
const accountName = "(?:`(?:[^`]|``)*`|'(?:[^']|'')*')(?:@(?:`(?:[^`]|``)*`|'(?:[^']|'')*'))?";
const defaultRoles = new RegExp(` DEFAULT ROLE (${accountName}(?:,\\s*${accountName})*)`);

/** Leaves out system accounts, and accounts that the cluster already has. */
export function importedAccounts(
  accounts: readonly OldAccount[],
  existing: ReadonlySet<string>,
): readonly OldAccount[] {
  return accounts.filter(({ name }) => !ownUsers.test(name) && !existing.has(withHost(name)));
}

/** Plans the accounts with their passwords, their roles, and the privileges that can be granted. */
export function planAccounts(
  accounts: readonly OldAccount[],
  cluster: ClusterAccounts,
): PlannedAccounts {
  const imported = importedAccounts(accounts, cluster.existing);
  const findings: ImportFinding[] = accounts
    .filter((account) => !ownUsers.test(account.name) && !imported.includes(account))
    .map(({ name }) => ({
      kind: 'note',
      what: name,
      why: 'the account already exists in the cluster and is not changed',
    }));
  const made = imported.map((account) => makeAccount(account, cluster, findings));
  const granted = imported.flatMap((account) =>
    account.grants.flatMap((grant) => changeGrant(account.name, grant, { cluster, findings })),
  );
  const roles = imported.flatMap(({ name, definition }) => {
    const [, list] = defaultRoles.exec(definition) ?? [];
    const sql = `ALTER USER ${quotedAccount(name)} DEFAULT ROLE ${list}`;
    return list === undefined ? [] : [{ what: `default roles of ${name}`, sql }];
  });
  return { steps: [...made, ...granted, ...roles], findings };
}

/** Finds the accounts that nobody could log in with because of their hosts. */
export function hostFindings(
  names: readonly string[],
  isOutOfReach: (host: string) => boolean,
): readonly ImportFinding[] {
  const why =
    "nobody can log in, because the host is not in a network of the nodes; use RENAME USER with a host such as '10.%'";
  return names
    .filter((name) => isOutOfReach(name.slice(name.lastIndexOf('@') + 1)))
    .map((what) => ({ kind: 'note', what, why }));
}

function makeAccount(
  { name, definition }: OldAccount,
  { plugins, isFollowing }: ClusterAccounts,
  findings: ImportFinding[],
): AccountStep {
  const what = `account ${name}`;
  const quoted = quotedAccount(name);
  if (definition === '') return { what, sql: `CREATE ROLE IF NOT EXISTS ${quoted}` };
  const rest = definition
    .replace(new RegExp(`^CREATE USER ${accountName}`), '')
    .replace(defaultRoles, '');
  const [identified = '', plugin = 'mysql_native_password'] =
    /^ IDENTIFIED WITH '([^']+)'(?: AS (?:0x[0-9A-F]+|'(?:[^'\\]|\\.|'')*'))?/i.exec(rest) ?? [];
  if (plugins.has(plugin)) return { what, sql: `CREATE USER IF NOT EXISTS ${quoted}${rest}` };
  findings.push({
    kind: 'note',
    what: name,
    why: `locked, because MySQL can no longer read its password (${plugin}); run ALTER USER … IDENTIFIED BY '…' ${isFollowing ? 'before the cutover, which unlocks it' : 'ACCOUNT UNLOCK'}`,
  });
  const [requirement = ''] = /REQUIRE (?:NONE|SSL|X509)/i.exec(rest.slice(identified.length)) ?? [];
  // The expiry shows that nobody has set a password yet.
  return {
    what,
    sql: `CREATE USER IF NOT EXISTS ${quoted} IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD ${requirement} ${isFollowing ? 'PASSWORD EXPIRE ' : ''}ACCOUNT LOCK`,
  };
}

function changeGrant(
  name: string,
  grant: string,
  { cluster, findings }: { readonly cluster: ClusterAccounts; readonly findings: ImportFinding[] },
): readonly AccountStep[] {
  const what = `privileges of ${name}`;
  if (/^GRANT PROXY /i.test(grant)) return [];
  // MariaDB writes the password here once more, and names roles without a host.
  const plain = grant
    .replace(/ IDENTIFIED (?:BY PASSWORD|VIA|WITH) .*?(?= WITH GRANT| REQUIRE|$)/i, '')
    .replace(/ REQUIRE .*?(?= WITH GRANT|$)/i, '');
  const [, list, target = ''] = /^GRANT (.*) ON \*\.\* (TO .*)$/is.exec(plain) ?? [];
  if (list === undefined) return [{ what, sql: plain }];
  const wanted = everyPrivilege.test(list) ? ['ALL'] : list.split(/,\s*/);
  const given = everyPrivilege.test(list)
    ? [...cluster.grantable]
    : wanted.filter((privilege) => cluster.grantable.has(privilege.toUpperCase()));
  const lost = wanted.filter(
    (privilege) => !/^USAGE$/i.test(privilege) && !given.includes(privilege),
  );
  if (lost.length > 0) {
    const why = "gets only the global privileges that the cluster's administrator has";
    findings.push({ kind: 'note', what: name, why });
  }
  return given.length === 0 ? [] : [{ what, sql: `GRANT ${given.join(', ')} ON *.* ${target}` }];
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
