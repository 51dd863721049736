import type { Socket } from 'node:net';
import { SystemClock } from './clock.ts';
import { scaledDeadline } from './deadline.ts';
import { ipv6Bytes, isLoopbackAddress } from './ip-address.ts';
import { poll } from './poll.ts';
import { readTcpTable, socketsIn } from './tcp-table.ts';

const silentPollsMax = 10;

interface Watched {
  readonly socket: Socket;
  readonly key: string;
  attempts: number;
  silentPolls: number;
}

/**
 * Ends connections whose other host has acknowledged nothing for some time, in protocols that have
 * no heartbeat. TCP keepalive does that only while no data is under way; otherwise Linux retries
 * for 15 minutes, and Node does not offer `TCP_USER_TIMEOUT`. A peer that is busy or does not read
 * is not silent, because its kernel still answers.
 */
export class SilentHosts {
  readonly #silenceMs: number;
  readonly #watched = new Set<Watched>();
  #stopPolls: (() => void) | null = null;

  constructor(silenceMs: number) {
    this.#silenceMs = silenceMs;
  }

  /**
   * Destroys this connected socket with ETIMEDOUT if its peer falls silent. The watch lasts until
   * `scope` closes, such as one request on a connection that is kept.
   */
  watch(socket: Socket, scope: Pick<NodeJS.EventEmitter, 'once'> = socket): void {
    const { localPort = 0, remoteAddress, remotePort = 0 } = socket;
    if (socket.destroyed || remoteAddress === undefined || isLoopbackAddress(remoteAddress)) return;
    const probeMs = Math.max(1000, this.#silenceMs / 15);
    socket.setKeepAlive(true, 3 * probeMs, probeMs, 12);
    const key = connectionKey(localPort, remoteAddress, remotePort);
    const watched = { socket, key, attempts: 0, silentPolls: 0 };
    this.#watched.add(watched);
    const everyMs = this.#silenceMs / silentPollsMax;
    this.#stopPolls ??= poll(new SystemClock(), { everyMs }, () => this.#poll());
    scope.once('close', () => this.#forget(watched));
  }

  async #poll(): Promise<void> {
    const unanswered = unansweredAttempts(await readTcpTable());
    for (const watched of this.#watched) {
      const attempts = unanswered.get(watched.key) ?? 0;
      // An acknowledgement resets the kernel's counters.
      const hasAnswered = attempts === 0 || attempts < watched.attempts;
      watched.silentPolls = hasAnswered ? 0 : watched.silentPolls + 1;
      watched.attempts = attempts;
      if (watched.silentPolls >= silentPollsMax && attempts > 1) {
        const message = `the other host has not answered for ${this.#silenceMs / 1000} s`;
        watched.socket.destroy(Object.assign(new Error(message), { code: 'ETIMEDOUT' }));
      }
      if (watched.socket.destroyed) this.#forget(watched);
    }
  }

  #forget(watched: Watched): void {
    this.#watched.delete(watched);
    if (this.#watched.size > 0) return;
    this.#stopPolls?.();
    this.#stopPolls = null;
  }
}

/** For connections to and from nodes. It outlasts the disturbances that a cluster waits out. */
export const silentHosts: SilentHosts = new SilentHosts(scaledDeadline(30_000));

/** For each connection that waits for an acknowledgement, how often the kernel has tried again. */
function unansweredAttempts(table: string): ReadonlyMap<string, number> {
  return new Map(
    socketsIn(table, 'unanswered').map(({ localPort, remoteAddress, remotePort, attempts }) => [
      connectionKey(localPort, remoteAddress, remotePort),
      attempts,
    ]),
  );
}

function connectionKey(localPort: number, address: string, port: number): string {
  return `${localPort} ${address.includes(':') ? ipv6Bytes(address) : address} ${port}`;
}
