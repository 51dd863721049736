import type { Clock } from '../../../base/clock.ts';

/** Limits the rate of a reader or writer, to leave the disk and this thread free for commits. */
export class Throttle {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  readonly #signal: AbortSignal;
  #dueMs: number;

  constructor(clock: Clock, mebibytesPerSecond: number, signal: AbortSignal) {
    this.#clock = clock;
    this.#bytesPerSecond = mebibytesPerSecond * 1024 * 1024;
    this.#signal = signal;
    this.#dueMs = clock.monotonicMs();
  }

  /** Counts `bytes`, and waits if the rate is exceeded. Allows a burst of at most one second. */
  async took(bytes: number): Promise<void> {
    this.#signal.throwIfAborted();
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs - 1000) + (1000 * bytes) / this.#bytesPerSecond;
    if (this.#dueMs - nowMs >= 1)
      await this.#clock.delay(this.#dueMs - nowMs, { signal: this.#signal });
  }
}
