import {
  type Account,
  accountsFor,
  localhost,
  matchesHost,
  passwordPlugins,
} from '../../../mysql-bridge/formats/protocol/account-hosts.ts';

// MySQL chooses an account by the source host of a connection. These rules find a source host for
// which it chooses the account that matches the client's real address.

/** A client who logs in. */
export interface Caller {
  readonly user: string;
  readonly address: string;
}

export type HostedAccount = Pick<Account, 'user' | 'host' | 'isSocketOnly'>;

export interface LoginRoute {
  /** The host from which to connect to the server. Null if the proxy must refuse the login. */
  readonly sourceHost: string | null;
  /** Why the login fails although a plain MySQL might admit it; else null. */
  readonly obstacle: string | null;
}

/** The server's view after a login: `CURRENT_USER()`, and the user of `USER()`. */
export interface ChosenAccount extends Pick<Account, 'user' | 'host'> {
  readonly loginName: string;
}

/**
 * `accounts` includes all of the user's accounts, and the anonymous ones. The first of
 * `sourceHosts` is that of the current connection.
 */
export function routeLogin(
  accounts: readonly HostedAccount[],
  caller: Caller,
  sourceHosts: readonly [string, ...string[]],
): LoginRoute {
  const own = ownAccounts(accounts, caller);
  const takenAt = (address: string): readonly HostedAccount[] =>
    accountsFor(accounts, { user: caller.user, address });
  const sourceHost = sourceHosts.find((candidate) => {
    const taken = takenAt(candidate);
    return taken.length > 0 && taken.every((account) => own.includes(account));
  });
  if (sourceHost !== undefined) return { sourceHost, obstacle: null };
  // The server refuses an unknown user by itself, and takes as long as for a wrong password.
  const [present] = sourceHosts;
  return {
    sourceHost: takenAt(present).length === 0 ? present : null,
    obstacle: obstacleOf(accounts, caller),
  };
}

/** Whether the client may keep the account that the server has given it. */
export function mayKeep(
  chosen: ChosenAccount,
  accounts: readonly HostedAccount[],
  caller: Caller,
): boolean {
  if (chosen.loginName !== caller.user) return false;
  const isChosen = ({ user, host }: HostedAccount): boolean =>
    user === chosen.user && host === chosen.host;
  // Any other account was created during the login, or is reached by GRANT PROXY.
  return ownAccounts(accounts, caller).some(isChosen) || matchesHost(chosen.host, caller.address);
}

/**
 * Whether the server will choose this account again at the same source host: it is the only one
 * that the grant tables lead to, so `FLUSH PRIVILEGES` changes nothing, and no plugin maps it.
 */
export function isCertainChoice(
  chosen: ChosenAccount,
  accounts: readonly (HostedAccount & Pick<Account, 'plugin'>)[],
  sourceHost: string,
): boolean {
  const [only, other] = accountsFor(accounts, { user: chosen.loginName, address: sourceHost });
  if (only === undefined || other !== undefined) return false;
  return (
    only.user === chosen.user && only.host === chosen.host && passwordPlugins.includes(only.plugin)
  );
}

/** The accounts that a plain MySQL may choose for this client, without those for the socket. */
export function ownAccounts<Row extends HostedAccount>(
  accounts: readonly Row[],
  caller: Caller,
): readonly Row[] {
  const open = accounts.filter(({ isSocketOnly }) => !isSocketOnly);
  return accountsFor(open, { ...caller, isLocalhost: isLocalhost(caller.address) });
}

/** Whether MySQL gives this address the name `localhost`. */
export function isLocalhost(address: string): boolean {
  return address === '127.0.0.1' || address === '::1';
}

/** Whether the host of an account matches only names, which the servers do not resolve. */
export function isHostName(host: string): boolean {
  return host !== localhost && /^[^:]*[a-z][^:]*$/i.test(host);
}

function obstacleOf(accounts: readonly HostedAccount[], caller: Caller): string | null {
  const [own] = ownAccounts(accounts, caller);
  if (own !== undefined)
    return `this node cannot connect to MySQL from an address that selects ${nameOf(own)}; set mysql.clientAddresses, or give the account a network that contains the nodes and do not reach it by a change of user`;
  const named = accounts.filter(({ user }) => user === caller.user);
  const local = named.find(({ host }) => host === localhost);
  if (local !== undefined && isLocalhost(caller.address))
    return `${nameOf(local)} can log in only on MySQL's Unix socket, like root and every account at localhost without a password; use another account`;
  const byName = named.find(({ host }) => isHostName(host));
  if (byName === undefined) return null;
  return `${nameOf(byName)} has a host name, and binraft resolves no names; give the account an address or a network`;
}

function nameOf({ user, host }: HostedAccount): string {
  return `'${user}'@'${host}'`;
}
