import { readFile } from 'node:fs/promises';
import { BlockList, isIPv6 } from 'node:net';
import { endianness } from 'node:os';
import { hostResolver } from './host-resolver.ts';

const synReceivedState = '03';

/**
 * Those of `hosts` that have begun a TCP handshake with this local port and have not finished it.
 * Reads `/proc`, so it finds none on other systems. Never rejects.
 */
export async function findHalfOpenCallers(
  port: number,
  hosts: readonly string[],
): Promise<readonly string[]> {
  const tables = await Promise.all(
    ['/proc/net/tcp', '/proc/net/tcp6'].map((path) => readFile(path, 'utf8').catch(() => '')),
  );
  const addresses = tables.flatMap((table) => halfOpenAddresses(table, port));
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
  return table.split('\n').flatMap((line) => {
    const [, local = '', remote = '', state] = line.trim().split(/\s+/);
    const isHalfOpen = state === synReceivedState && Number(`0x${local.split(':')[1]}`) === port;
    return isHalfOpen ? [addressOf(remote.split(':')[0] ?? '')] : [];
  });
}

/** The kernel prints an address as 32-bit words in the machine's byte order. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}
