import { ipv4Number } from '../../../base/ip-address.ts';
import { type Account, accountsFor, matchesHost } from './account-hosts.ts';

/**
 * The address that the server sees for a remote client when no address of this machine matches the
 * same accounts. Only accounts with a wildcard match it.
 */
export const strangerAddress = '127.255.255.254';

const loopbackByte = 127;

/** What decides where the local server sees clients come from. */
export interface Surroundings {
  /** IPv4 addresses of this machine, without those that begin with 127. */
  readonly ownAddresses: readonly string[];
  /** Host parts of the server's accounts, as far as they are known. */
  readonly accountHosts: readonly string[];
}

/** A client who logs in. */
export interface Caller {
  readonly user: string;
  readonly address: string;
  /** Where the server sees the client come from. */
  readonly seenAddress: string;
}

/**
 * The address that the server sees a client come from. A local client keeps its own. A remote one
 * gets the nearest address of this machine that matches the same accounts: `10.0.0.5` appears as
 * `10.0.0.1`, unless an account matches only one of the two.
 */
export function addressAtServer(
  client: string,
  { accountHosts, ownAddresses }: Surroundings,
): string {
  const number = ipv4Number(client);
  if (number === null) return strangerAddress;
  if (number >>> 24 === loopbackByte) return client;
  const near = ownAddresses
    .map((address) => ({ address, distance: ((ipv4Number(address) ?? 0) ^ number) >>> 0 }))
    .filter(({ distance }) => distance >>> 24 === 0)
    .toSorted((left, right) => left.distance - right.distance)
    .map(({ address }) => address);
  const wanted = accountHosts.map((host) => matchesHost(host, client));
  const faults = (address: string): number =>
    accountHosts.filter((host, index) => matchesHost(host, address) !== wanted[index]).length;
  const [best = strangerAddress] = [...near, strangerAddress]
    .map((address) => ({ address, faults: faults(address) }))
    .toSorted((left, right) => left.faults - right.faults)
    .map(({ address }) => address);
  return best;
}

/**
 * Whether a client with TLS gets TLS to the server too. That is decided once, and the session may
 * change to any account later.
 */
export function needsTls(accounts: readonly Account[]): boolean {
  return accounts.some((account) => account.needsTls);
}

/**
 * Whether the account that the server takes for this client is the one that is for the client's own
 * address. `accounts`: all of the user's, and those for everybody.
 */
export function hasOwnAccount(
  accounts: readonly Pick<Account, 'user' | 'host'>[],
  caller: Caller,
): boolean {
  const taken = accountsTaken(accounts, caller);
  const own = accountsFor(accounts, caller);
  return taken.length > 0 && taken.every((account) => own.includes(account));
}

/** Whether the server may be asked to let this client in. */
export function mayUseAccount(
  accounts: readonly Pick<Account, 'user' | 'host'>[],
  caller: Caller,
): boolean {
  // It refuses by itself whom it has no account for, and takes as long as with any other user.
  return accountsTaken(accounts, caller).length === 0 || hasOwnAccount(accounts, caller);
}

/** Whether nobody who comes through the proxy of this machine gets an account with this host. */
export function isOutOfReach(host: string, ownAddresses: readonly string[]): boolean {
  const seen = [strangerAddress, ...ownAddresses];
  return !seen.some((address) => matchesHost(host, address)) && !mayBeLoopback(host);
}

function accountsTaken<Row extends Pick<Account, 'user' | 'host'>>(
  accounts: readonly Row[],
  { user, seenAddress }: Caller,
): readonly Row[] {
  return accountsFor(accounts, { user, address: seenAddress });
}

/** Whether some address that begins with 127 may match; true in doubt. */
function mayBeLoopback(host: string): boolean {
  if (/[a-z:]/i.test(host)) return false;
  const [fixed = ''] = host.split(/[%_\\]/, 1);
  return fixed.startsWith('127.') || '127.'.startsWith(fixed);
}
