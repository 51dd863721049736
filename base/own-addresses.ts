import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

/** The IPv4 addresses that this machine has in a network, without those that begin with 127. */
export function ownAddresses(): readonly string[] {
  return interfaces()
    .filter(({ address, family }) => family === 'IPv4' && !address.startsWith('127.'))
    .map(({ address }) => address);
}

/** All addresses of this machine, including loopback and IPv6. */
export function allOwnAddresses(): readonly string[] {
  return interfaces().map(({ address }) => address);
}

function interfaces(): readonly NetworkInterfaceInfo[] {
  return Object.values(networkInterfaces()).flatMap((all) => all ?? []);
}
