import type { Clock } from '../../../base/clock.ts';

/** Holds a reader or writer back to a rate: the disk and this thread have commits to write. */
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

  /** Time that was lost is made up for one second at most. */
  async took(bytes: number): Promise<void> {
    this.#signal.throwIfAborted();
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, nowMs - 1000) + (1000 * bytes) / this.#bytesPerSecond;
    if (this.#dueMs - nowMs >= 1)
      await this.#clock.delay(this.#dueMs - nowMs, { signal: this.#signal });
  }
}
