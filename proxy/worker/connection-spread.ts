import type { Socket } from 'node:net';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { type PortName, portNames } from '../options.ts';

/** What one worker needs to pass connections to the others. */
export interface SpreadLinks {
  /** The number of open connections for each port and worker. */
  readonly countsBuffer: SharedArrayBuffer;
  /** A channel to each worker; null for this one. */
  readonly channels: readonly (MessagePort | null)[];
}

/** A connection's part in the count of its worker. An idle link between nodes has none. */
export interface ConnectionCount {
  setCounted(isCounted: boolean): void;
  /** How many more connections the worker has at this port than the one with the fewest. */
  surplus(): number;
}

type Serve = (socket: Socket, port: PortName, count: ConnectionCount) => void;

interface PassedConnection {
  readonly socket: Socket;
  readonly port: PortName;
}

/** The workers are linked directly, so that a storm of connections does not reach Raft's thread. */
export function createSpreadLinks(workers: number): readonly SpreadLinks[] {
  const countsBuffer = new SharedArrayBuffer(4 * workers * portNames.length);
  const rows: (MessagePort | null)[][] = [];
  while (rows.length < workers) {
    const toEarlier = rows.map((earlier) => {
      const { port1, port2 } = new MessageChannel();
      earlier.push(port1);
      return port2;
    });
    rows.push([...toEarlier, null]);
  }
  return rows.map((channels) => ({ countsBuffer, channels }));
}

/**
 * Gives each new connection to the worker that has the fewest at its port. The kernel chooses a
 * worker by a hash, so of a pool of 16 connections, one of eight workers would often get five.
 */
export class ConnectionSpread {
  readonly #channels: SpreadLinks['channels'];
  readonly #counts: Int32Array;
  readonly #self: number;
  readonly #serve: Serve;

  constructor(links: SpreadLinks, serve: Serve) {
    this.#channels = links.channels;
    this.#counts = new Int32Array(links.countsBuffer);
    this.#self = links.channels.indexOf(null);
    this.#serve = serve;
    for (const channel of links.channels)
      channel?.on('message', (passed: PassedConnection) => this.#keep(passed));
  }

  /** Takes a connection from which nothing has been read. */
  accept(socket: Socket, port: PortName): void {
    const chosen = this.#claimLeastBusy(port);
    if (chosen !== this.#self) {
      if (this.#pass(chosen, { socket, port })) return;
      Atomics.sub(this.#counts, this.#cellOf(chosen, port), 1);
      Atomics.add(this.#counts, this.#cellOf(this.#self, port), 1);
    }
    this.#keep({ socket, port });
  }

  /** Counts the connection for the worker that it returns. Among equals, this worker keeps it. */
  #claimLeastBusy(port: PortName): number {
    for (;;) {
      const counts = this.#countsAt(port);
      const least = Math.min(...counts);
      const chosen = counts[this.#self] === least ? this.#self : counts.indexOf(least);
      const cell = this.#cellOf(chosen, port);
      if (Atomics.compareExchange(this.#counts, cell, least, least + 1) === least) return chosen;
    }
  }

  /** Node.js refuses to transfer a socket that has been closed or read. */
  #pass(worker: number, passed: PassedConnection): boolean {
    try {
      this.#channels[worker]?.postMessage(passed, [passed.socket]);
      return true;
    } catch {
      return false;
    }
  }

  #keep({ socket, port }: PassedConnection): void {
    const cell = this.#cellOf(this.#self, port);
    let counted = 1;
    const setCounted = (isCounted: boolean): void => {
      const wanted = isCounted && !socket.destroyed ? 1 : 0;
      Atomics.add(this.#counts, cell, wanted - counted);
      counted = wanted;
    };
    const surplus = (): number =>
      Atomics.load(this.#counts, cell) - Math.min(...this.#countsAt(port));
    socket.once('close', () => setCounted(false));
    this.#serve(socket, port, { setCounted, surplus });
  }

  #countsAt(port: PortName): readonly number[] {
    return this.#channels.map((_, worker) =>
      Atomics.load(this.#counts, this.#cellOf(worker, port)),
    );
  }

  #cellOf(worker: number, port: PortName): number {
    return worker * portNames.length + portNames.indexOf(port);
  }
}
