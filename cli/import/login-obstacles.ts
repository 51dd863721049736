import { splitAccount } from '../../base/account-name.ts';
import { accountsFor, localhost } from '../../mysql-bridge/formats/protocol/account-hosts.ts';
import { routeLogin } from '../../proxy/core/login/login-route.ts';
import {
  isOutOfReach,
  type SeenAddresses,
  strangerAddress,
} from '../../proxy/core/login/source-host.ts';
import type { ImportFinding } from './core/findings.ts';

// Decides whether the clients of the source could log in to the cluster after a cutover.

/** What the settings of all nodes allow. */
export interface LoginRules {
  readonly addresses: SeenAddresses;
  readonly requiresTls: boolean;
  readonly takesCertificates: boolean;
}

/** An account as it is now, at the source or in the cluster. */
export interface AccountState {
  /** `user@host` */
  readonly name: string;
  readonly user: string;
  readonly host: string;
  readonly isLocked: boolean;
  readonly isExpired: boolean;
  readonly isSocketOnly: boolean;
  readonly needs: 'certificate' | 'cipher' | null;
  readonly passwordHash: string;
  /** RETAIN CURRENT PASSWORD has kept an older password. */
  readonly hasSecondPassword?: boolean;
  readonly passwordChangedSeconds: number;
}

/** A user that has a session at the source. */
export interface SourceClient {
  readonly user: string;
  /** Null if the cluster would see another address, as for a client on the source's own host. */
  readonly address: string | null;
  readonly lacksTls: boolean;
}

export interface AccountsAtCutover {
  readonly source: readonly AccountState[];
  readonly cluster: readonly AccountState[];
  /** The accounts that the cutover unlocks. */
  readonly toUnlock: readonly string[];
  /** The accounts that are known to have another password than at the source. */
  readonly withOtherPassword?: readonly string[];
  /** The names after `--ignore-accounts`: users, or accounts as `user@host`. */
  readonly excused?: readonly string[];
  readonly rules: LoginRules;
  /** The source runs on a node's host, so its local clients are local to the cluster too. */
  readonly isSameHost: boolean;
}

const needsAddresses =
  'set mysql.clientAddresses: true on all nodes, so that MySQL sees its address';

/** Finds the accounts that nobody could log in with because of their hosts. */
export function hostFindings(
  names: readonly string[],
  addresses: SeenAddresses,
): readonly ImportFinding[] {
  return names.flatMap((what): ImportFinding[] => {
    const { host } = splitAccount(what);
    const why = isOutOfReach(host, 'any')
      ? 'nobody can log in, because the cluster resolves no host names; use RENAME USER with an address'
      : 'nobody can log in until you set mysql.clientAddresses: true on all nodes';
    return isOutOfReach(host, addresses) ? [{ kind: 'note', what, why }] : [];
  });
}

export function loginObstacles(
  clients: readonly SourceClient[],
  facts: AccountsAtCutover,
): readonly ImportFinding[] {
  return clients.flatMap((client): ImportFinding[] => {
    const why = obstacleOf(client, facts);
    const what = client.address === null ? client.user : `${client.user} from ${client.address}`;
    if (why === null) return [];
    return isExcused(client, facts)
      ? [{ kind: 'note', what, why: `ignored, although it cannot log in: ${why}` }]
      : [{ kind: 'missing', what, why }];
  });
}

function isExcused({ user, address }: SourceClient, facts: AccountsAtCutover): boolean {
  const named = (facts.excused ?? []).map((name) => name.replaceAll(/['"`]/g, ''));
  const addresses = address === null ? ['127.0.0.1', '::1'] : [address];
  const used = [facts.source, facts.cluster].flatMap((accounts) =>
    addresses.flatMap((one) => accountsFor(accounts, { user, address: one })),
  );
  const names = [
    user,
    ...used.map(({ name }) => name),
    ...(address === null ? [`${user}@${localhost}`] : []),
  ];
  return names.some((name) => named.includes(name));
}

/** Says why none of the cluster's accounts is meant for this client. */
function whyNoAccount(
  { user, address }: Omit<SourceClient, 'lacksTls'>,
  cluster: readonly AccountState[],
): string {
  const own = cluster.filter((one) => one.user === user);
  const names = own.map(({ name }) => name).join(', ');
  if (own.length === 0) return 'the cluster has no account for this user; create one';
  if (address !== null)
    return `the cluster has no account for this address, only ${names}, and resolves no host names; create one, or use RENAME USER`;
  return own.every(({ isSocketOnly }) => isSocketOnly)
    ? `${names} is only for MySQL's own socket; create an account with a password`
    : `${names} admits only clients on a node's host, and this one runs on the source's host; move it, or use RENAME USER`;
}

function obstacleOf(
  { user, address, lacksTls }: SourceClient,
  facts: AccountsAtCutover,
): string | null {
  const { cluster, rules, isSameHost } = facts;
  const own =
    address === null
      ? cluster.filter(
          (one) => one.user === user && !one.isSocketOnly && (isSameHost || !isLocal(one.host)),
        )
      : accountsFor(cluster, { user, address });
  if (own.length === 0) return whyNoAccount({ user, address }, cluster);
  const reached = own.filter(({ host }) => !isOutOfReach(host, rules.addresses));
  if (reached.length === 0)
    return own.every(({ host }) => isOutOfReach(host, 'any'))
      ? 'its account has a host name; use RENAME USER with an address'
      : needsAddresses;
  if (
    address !== null &&
    rules.addresses !== 'any' &&
    routeLogin(cluster, { user, address }, [strangerAddress, ...rules.addresses]).obstacle !== null
  )
    return needsAddresses;
  if (lacksTls && rules.requiresTls) return 'it does not use TLS, which the cluster requires';
  const faults = reached.map((account) => faultOf(account, facts));
  return faults.includes(null) ? null : (faults[0] ?? null);
}

function faultOf(
  account: AccountState,
  { source, toUnlock, rules, withOtherPassword }: AccountsAtCutover,
): string | null {
  const { name, needs } = account;
  const original = source.find((one) => one.name === name);
  // An account that is locked on both sides admits nobody at the source either.
  if (account.isLocked && !toUnlock.includes(name) && original?.isLocked !== true)
    return `${name} is locked in the cluster`;
  if (needs === 'cipher') return `${name} has REQUIRE CIPHER; change that to REQUIRE SSL`;
  if (needs === 'certificate' && !rules.takesCertificates)
    return `${name} needs a client certificate; set clientAuthorityFile on all nodes`;
  if (withOtherPassword?.includes(name))
    return `the cluster's own account ${name} has another password; write the application's into its password file on every host`;
  if (original?.hasSecondPassword && !account.hasSecondPassword)
    return `${name} has two passwords at the source, but not in the cluster; set the older one there, and then the newer one with RETAIN CURRENT PASSWORD`;
  const isOutdated =
    original !== undefined &&
    original.passwordHash !== account.passwordHash &&
    original.passwordChangedSeconds > account.passwordChangedSeconds;
  return account.isExpired || isOutdated
    ? `${name} lacks its password in the cluster; run ALTER USER … IDENTIFIED BY '…' there`
    : null;
}

function isLocal(host: string): boolean {
  return host === localhost || host === '::1' || host.startsWith('127.');
}

/**
 * The present names of imported accounts that RENAME USER has changed in the cluster. Such an
 * account is recognized by its salted password hash, or else as the only new one of its user.
 */
export function renamedAccounts(
  imported: readonly string[],
  { source, cluster }: Pick<AccountsAtCutover, 'source' | 'cluster'>,
): ReadonlyMap<string, string> {
  const known = new Set([...imported, ...source.map(({ name }) => name)]);
  const present = new Set(cluster.map(({ name }) => name));
  const added = cluster.filter(({ name }) => !known.has(name));
  const gone = source.filter(({ name }) => imported.includes(name) && !present.has(name));
  return new Map(
    gone.flatMap(({ name, user, passwordHash }) => {
      const candidates = [
        added.filter((one) => passwordHash !== '' && one.passwordHash === passwordHash),
        added.filter((one) => one.user === user),
      ];
      const [successor] = candidates.find(({ length }) => length === 1) ?? [];
      return successor === undefined ? [] : [[name, successor.name] as const];
    }),
  );
}
