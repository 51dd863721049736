import { BlockList, isIPv6 } from 'node:net';
import { hostResolver } from './host-resolver.ts';
import { readTcpTable, socketsIn } from './tcp-table.ts';

/**
 * Those of `hosts` that have begun a TCP handshake with this local port and have not finished it.
 * Reads `/proc`, so it finds none on other systems. Never rejects.
 */
export async function findHalfOpenCallers(
  port: number,
  hosts: readonly string[],
): Promise<readonly string[]> {
  const addresses = halfOpenAddresses(await readTcpTable(), port);
  if (addresses.length === 0) return [];
  // A block list compares addresses however they are spelled.
  const callers = new BlockList();
  for (const address of addresses) callers.addAddress(address, familyOf(address));
  const found: string[] = [];
  for (const host of hosts) {
    const { addresses: resolved } = await hostResolver.resolve(host);
    if (resolved.some(({ address }) => callers.check(address, familyOf(address)))) found.push(host);
  }
  return found;
}

/** The remote addresses of the unfinished handshakes in a table of `/proc/net/tcp` or `tcp6`. */
export function halfOpenAddresses(table: string, port: number): readonly string[] {
  return socketsIn(table, 'halfOpen')
    .filter(({ localPort }) => localPort === port)
    .map(({ remoteAddress }) => remoteAddress);
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}
