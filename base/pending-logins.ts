import type { Socket } from 'node:net';
import { after, type Clock } from './clock.ts';
import { scaledDeadline } from './deadline.ts';
import { networkOf } from './ip-address.ts';

export interface PendingLimits {
  /** The time allowed from the connection to the login. Bytes that trickle in do not extend it. */
  readonly deadlineMs: number;
  readonly connectionsMax: number;
}

export const defaultPendingLimits: PendingLimits = {
  deadlineMs: scaledDeadline(10_000),
  connectionsMax: 256,
};

interface Pending {
  readonly key: string;
  readonly socket: Socket;
  readonly network: string;
  /** Null while the deadline is suspended. */
  stopTimer: (() => void) | null;
}

/**
 * The connections of one port that have not logged in. Each has a deadline, and their number has a
 * limit. At the limit an old connection is closed and never the new one, because otherwise silent
 * connections would close the port to everybody.
 *
 * After `add`, the methods also take a TLS socket that runs over the added one.
 */
export class PendingLogins {
  readonly #clock: Clock;
  readonly #limits: PendingLimits;
  /** The oldest comes first. */
  readonly #pending = new Map<string, Pending>();

  constructor(clock: Clock, limits: Partial<PendingLimits> = {}) {
    this.#clock = clock;
    this.#limits = { ...defaultPendingLimits, ...limits };
  }

  add(socket: Socket): void {
    const key = keyOf(socket);
    // The client has reset that connection, or the system would not reuse its addresses.
    this.#close(this.#pending.get(key));
    if (this.#pending.size >= this.#limits.connectionsMax) this.#evictOne();
    const network = networkOf(socket.remoteAddress ?? '');
    const pending: Pending = { key, socket, network, stopTimer: null };
    this.#pending.set(key, pending);
    socket.once('close', () => this.#forget(pending));
    this.restartDeadline(socket);
  }

  /** Neither the deadline nor the limit applies to this connection any more. */
  loggedIn(socket: Socket): void {
    this.#forget(this.#pending.get(keyOf(socket)));
  }

  /** For a request that needs no login. The connection still counts against the limit. */
  suspendDeadline(socket: Socket): void {
    const pending = this.#pending.get(keyOf(socket));
    if (pending === undefined) return;
    pending.stopTimer?.();
    pending.stopTimer = null;
  }

  restartDeadline(socket: Socket): void {
    const pending = this.#pending.get(keyOf(socket));
    if (pending === undefined) return;
    pending.stopTimer?.();
    pending.stopTimer = after(this.#clock, this.#limits.deadlineMs, () => this.#close(pending));
  }

  closeAll(): void {
    for (const pending of this.#pending.values()) this.#close(pending);
  }

  /** Closes a connection of the client that has the most: if possible, one not being served. */
  #evictOne(): void {
    const group = connectionsOfBusiestClient(this.#pending.values(), ({ network }) => network);
    this.#close(group.find(({ stopTimer }) => stopTimer !== null) ?? group[0]);
  }

  #close(pending: Pending | undefined): void {
    this.#forget(pending);
    pending?.socket.destroy();
  }

  #forget(pending: Pending | undefined): void {
    if (pending === undefined || this.#pending.get(pending.key) !== pending) return;
    pending.stopTimer?.();
    this.#pending.delete(pending.key);
  }
}

/**
 * Returns the connections of the client that has the most, in their order. Evicting one of these
 * keeps a host from displacing the connections of another.
 */
export function connectionsOfBusiestClient<Connection>(
  connections: Iterable<Connection>,
  clientOf: (connection: Connection) => string,
): readonly Connection[] {
  return Map.groupBy(connections, clientOf)
    .values()
    .reduce((largest, group) => (group.length > largest.length ? group : largest), []);
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
