import { ipv4Number } from '../../../base/ip-address.ts';
import { localhost, matchesHost } from '../../../mysql-bridge/formats/protocol/account-hosts.ts';
import { isHostName, isLocalhost } from './login-route.ts';

/**
 * The address that the server sees for a remote client when no address of this machine matches the
 * same accounts. Only accounts with a wildcard match it.
 */
export const strangerAddress = '127.255.255.254';

const loopbackByte = 127;

/** The facts from which the source address of a connection to the local server is chosen. */
export interface Surroundings {
  /** IPv4 addresses of this machine, without those that begin with 127. */
  readonly ownAddresses: readonly string[];
  /** Host parts of the server's accounts, as far as they are known. */
  readonly accountHosts: readonly string[];
  /** The server can be told any address: `mysql.clientAddresses` is set. */
  readonly isAnnounced?: boolean;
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
 * Returns all source hosts from which the proxy can connect to the server for this client. The
 * likeliest comes first, because the connection is made before the client names its user.
 */
export function sourceHostsFor(
  client: string,
  context: Surroundings,
): readonly [string, ...string[]] {
  const addresses = context.isAnnounced
    ? ([client] as const)
    : ([addressAtServer(client, context), ...context.ownAddresses, strangerAddress] as const);
  if (!isLocalhost(client)) return addresses;
  const needsAddress = (host: string): boolean =>
    matchesHost(host, client) && !matchesHost(host, localhost);
  const { accountHosts } = context;
  const prefersSocket = accountHosts.includes(localhost) && !accountHosts.some(needsAddress);
  return prefersSocket ? [localhost, ...addresses] : [...addresses, localhost];
}

/** The addresses of the nodes, or `any` if the servers see those of the clients. */
export type SeenAddresses = readonly string[] | 'any';

/** Whether no client of a proxy can match an account with this host. */
export function isOutOfReach(host: string, addresses: SeenAddresses): boolean {
  if (host === localhost) return false;
  if (addresses === 'any') return isHostName(host);
  const seen = [strangerAddress, ...addresses];
  return !seen.some((address) => matchesHost(host, address)) && !mayBeLoopback(host);
}

/** Whether some address that begins with 127 may match; true in doubt. */
function mayBeLoopback(host: string): boolean {
  if (/[a-z:]/i.test(host)) return false;
  const [fixed = ''] = host.split(/[%_\\]/, 1);
  return fixed.startsWith('127.') || '127.'.startsWith(fixed);
}
