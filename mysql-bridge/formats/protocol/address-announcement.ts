import { concatBytes, utf8 } from '../../../base/bytes.ts';
import { ipv6Bytes } from '../../../base/ip-address.ts';

// What the proxy sends to mysqld before anything else, if `mysql.clientAddresses` is set.
// `client-address.c` reads it.

/** A connection from this address must begin with an announcement. */
export const announcerAddress = '127.255.255.253';

/** The length of the key that proves an announcement to be the node's. */
export const addressKeyLength = 32;

export function addressAnnouncement(
  key: string,
  { address, port }: { readonly address: string; readonly port: number },
): Uint8Array {
  const asIpv6 = address.includes(':') ? address : `::ffff:${address}`;
  return concatBytes([utf8(key), Uint8Array.of(port >> 8, port & 0xff), ipv6Bytes(asIpv6)]);
}
