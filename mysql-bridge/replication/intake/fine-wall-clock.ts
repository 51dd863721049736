import type { Clock } from '../../../base/clock.ts';

/** The resolution of the wall clock, which is truncated to whole milliseconds. */
const readingMs = 1;

/**
 * A wall clock with sub-millisecond resolution, for comparison with MySQL's commit timestamps. The
 * offset between the wall clock and the monotonic clock is constant until somebody sets the time.
 * Each pair of readings bounds that offset to a millisecond, and the intersection of these
 * intervals soon shrinks to microseconds. A contradicting pair restarts the estimate.
 */
export class FineWallClock {
  readonly #clock: Clock;
  #distanceMinMs = -Infinity;
  #distanceMaxMs = Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Converts a reading just taken from the monotonic clock to milliseconds since 1970. */
  wallMs(monotonicMs: number): number {
    const leastMs = this.#clock.wallMs() - monotonicMs;
    const mostMs = leastMs + readingMs;
    this.#distanceMinMs = Math.max(this.#distanceMinMs, leastMs);
    this.#distanceMaxMs = Math.min(this.#distanceMaxMs, mostMs);
    if (this.#distanceMinMs > this.#distanceMaxMs) {
      this.#distanceMinMs = leastMs;
      this.#distanceMaxMs = mostMs;
    }
    return monotonicMs + (this.#distanceMinMs + this.#distanceMaxMs) / 2;
  }
}
