import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { codeOf, messageOf } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import { addressText } from '../base/host.ts';
import { listenHostsOf } from '../base/port-listener.ts';
import { findPortOwner } from '../base/port-owner.ts';
import type { NodeConfig } from './config/config-schema.ts';

/** A port that is about to be opened, and its purpose. */
export interface PortUse {
  readonly port: number;
  readonly purpose: string;
  /** See `ListenAddress`. */
  readonly loopback?: boolean;
}

/** The ports that a node takes at its start. */
export function portsOf({ listen, members, node }: NodeConfig): readonly PortUse[] {
  const { loopback } = listen;
  const self = members.find((member) => member.id === node);
  const others =
    self === undefined
      ? []
      : [
          { port: self.raftPort, purpose: 'raft' },
          { port: self.adminPort, purpose: 'admin', loopback },
          { port: self.forwardReadWritePort, purpose: 'forwarded read-write sessions' },
          { port: self.forwardReadOnlyPort, purpose: 'forwarded read-only sessions' },
        ];
  // The ports of mysqld are left out. A mysqld left by a killed node may still hold them, and the
  // start kills it.
  return [
    { port: listen.readWritePort, purpose: 'read-write', loopback },
    { port: listen.readOnlyPort, purpose: 'read-only', loopback },
    { port: listen.binlogPort, purpose: 'binlog', loopback },
    ...(listen.grpcPort === null ? [] : [{ port: listen.grpcPort, purpose: 'gRPC', loopback }]),
    ...others,
  ];
}

/** Rejects with FatalError PORT_TAKEN, naming each port in use and, if known, its process. */
export async function checkPortsFree(host: string, uses: readonly PortUse[]): Promise<void> {
  const taken: string[] = [];
  for (const { port, purpose, loopback = false } of uses) {
    const hosts = listenHostsOf({ host, port, loopback });
    if ((await Promise.all(hosts.map((one) => isFree(one, port)))).every(Boolean)) continue;
    const owner = await findPortOwner(port);
    taken.push(`port ${port} (${purpose}) is taken${owner === null ? '' : ` by ${owner}`}`);
  }
  if (taken.length === 0) return;
  const hint = outgoingHint(uses, outgoingRange());
  throw new FatalError('PORT_TAKEN', `${taken.join('; ')}; stop it, or choose other ports${hint}`);
}

/** Warns of a port in the ephemeral range, which an outgoing connection may take at any time. */
export function outgoingHint(
  uses: readonly PortUse[],
  range: readonly [lowest: number, highest: number] | null,
): string {
  if (range === null) return '';
  const [lowest, highest] = range;
  if (!uses.some(({ port }) => port >= lowest && port <= highest)) return '';
  return ` (the system gives ${lowest} to ${highest} to outgoing connections: choose lower ones)`;
}

function outgoingRange(): readonly [number, number] | null {
  try {
    const text = readFileSync('/proc/sys/net/ipv4/ip_local_port_range', 'utf8');
    const [lowest = Number.NaN, highest = Number.NaN] = text.trim().split(/\s+/).map(Number);
    return lowest <= highest ? [lowest, highest] : null;
  } catch {
    return null;
  }
}

function isFree(host: string, port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (error) => {
      if (codeOf(error) === 'EADDRINUSE') return resolve(false);
      return reject(
        new FatalError(
          'CONFIG_INVALID',
          `cannot listen on ${addressText(host, port)}: ${messageOf(error)}`,
          {
            cause: error,
          },
        ),
      );
    });
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
