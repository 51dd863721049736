import type { Distribution } from './distribution.ts';

/**
 * The ratio between neighbouring buckets. It is finer than that of sysbench's histogram, and gives
 * a few hundred buckets for any measurement.
 */
const stepFactor = 1.01;
const stepLog = Math.log(stepFactor);
/** Shorter latencies are rounded up to this, which is a thousandth of the fastest sync. */
const shortestMs = 0.000_1;

/** Counts latencies in steps of one percent, so that memory does not grow with their number. */
export class LatencyRecorder {
  readonly #counts = new Map<number, number>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add(ms: number): void {
    const step = Math.round(Math.log(Math.max(ms, shortestMs)) / stepLog);
    this.#counts.set(step, (this.#counts.get(step) ?? 0) + 1);
    this.#count += 1;
  }

  /** Each value is the middle of its step, with four digits. */
  get distribution(): Distribution {
    return [...this.#counts]
      .sort(([left], [right]) => left - right)
      .map(([step, count]) => [Number((stepFactor ** step).toPrecision(4)), count] as const);
  }
}
