import { createServer } from 'node:net';
import { codeOf, messageOf } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { type ListenAddress, listenHostsOf, PortListener } from '../base/port-listener.ts';
import { findPortOwner } from '../base/port-owner.ts';
import { type PortName, portNames } from './options.ts';

type Addresses = Readonly<Record<PortName, ListenAddress>>;

/**
 * Checks that the ports are free, and resolves port 0 to a real port. A listener with `reusePort`
 * would silently share its port with another process of the same user, so each port is first bound
 * exclusively. Rejects with the FatalError PORT_TAKEN.
 */
export async function claimPorts(addresses: Addresses): Promise<Addresses> {
  const listeners: PortListener[] = [];
  try {
    const claimed: [PortName, ListenAddress][] = [];
    for (const name of portNames) {
      const address = addresses[name];
      const listener = new PortListener(createServer);
      listeners.push(listener);
      claimed.push([name, { ...address, port: await listen(listener, address) }]);
    }
    return Object.fromEntries(claimed) as Record<PortName, ListenAddress>;
  } finally {
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}

export async function portTaken(address: ListenAddress, reason: string): Promise<FatalError> {
  const owner = await findPortOwner(address.port);
  const by = owner === null ? '' : ` by ${owner}`;
  return new FatalError(
    'PORT_TAKEN',
    `port ${address.port} on ${listenHostsOf(address).join(' or ')} is taken${by} (${reason}); stop what uses it, or choose another port`,
  );
}

async function listen(listener: PortListener, address: ListenAddress): Promise<number> {
  try {
    return await listener.open(address, { exclusive: true });
  } catch (thrown) {
    throw await portTaken(address, codeOf(thrown) ?? messageOf(thrown));
  }
}
