import { scaledDeadline } from '../../base/deadline.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { SessionHost } from './session-host.ts';

/** How long a client may take to read the last error and close. */
const lingerMs = 2_000;
/**
 * A client that sees the end of its session only by its next command has so long to send one that
 * is answered. Then the end is as quiet as that of any idle session.
 */
const partedMs = scaledDeadline(2_000);

/** When a session's present state must be over, and for how long it has been busy or idle. */
export class SessionTimes {
  readonly #host: SessionHost;
  #deadlineMs: number;
  #busySinceMs: number | null = null;
  #activeAtMs = 0;

  /** A session begins by waiting for a server. */
  constructor(host: SessionHost) {
    this.#host = host;
    this.#deadlineMs = host.nowMs + host.limits.failoverWaitMs;
  }

  get isOverdue(): boolean {
    return this.#host.nowMs >= this.#deadlineMs;
  }

  /** The age of its statement or transaction; null if it has none. */
  get busyMs(): number | null {
    return this.#busySinceMs === null ? null : Math.round(this.#host.nowMs - this.#busySinceMs);
  }

  get idleMs(): number {
    return this.#host.nowMs - this.#activeAtMs;
  }

  greeted(): void {
    this.#deadlineMs = this.#host.nowMs + this.#host.limits.loginTimeoutMs;
  }

  clientSpoke(): void {
    this.#activeAtMs = this.#host.nowMs;
  }

  commandBegun(): void {
    this.#busySinceMs ??= this.#host.nowMs;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
  }

  turnEnded({ inTransaction, phase }: SessionMachine): void {
    const { limits, nowMs } = this.#host;
    this.#activeAtMs = nowMs;
    if (!inTransaction) this.#busySinceMs = null;
    const isIdle = phase === 'idle' && limits.idleTimeoutMs > 0;
    this.#deadlineMs = isIdle ? nowMs + limits.idleTimeoutMs : Number.POSITIVE_INFINITY;
  }

  parted(): void {
    this.#deadlineMs = this.#host.nowMs + partedMs;
  }

  closing(): void {
    this.#deadlineMs = this.#host.nowMs + lingerMs;
  }
}
