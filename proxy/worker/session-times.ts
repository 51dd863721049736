import { scaledDeadline } from '../../base/deadline.ts';
import type { SessionMachine } from '../core/session-machine.ts';
import type { SessionHost } from './session-host.ts';

/** How long a client may take to read the last error and close. */
const lingerMs = 2_000;
/**
 * If a driver notices the end of its session only at its next command, its connection stays open
 * for this long, so that such a command gets an answer. Then it is closed without an error.
 */
const partedMs = scaledDeadline(2_000);

/** The deadline of a session's current state, and how long the session has been busy or idle. */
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
    const { limits, nowMs } = this.#host;
    this.#deadlineMs = nowMs + limits.loginTimeoutMs + limits.loginDelayMs;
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
