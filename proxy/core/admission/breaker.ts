/** `open`: commands are refused. `probing` (half-open): a few trial commands run at a time. */
export const breakerStates = ['closed', 'open', 'probing'] as const;
export type BreakerState = (typeof breakerStates)[number];

/** The number of concurrent probes, and of successful probes that close the breaker. */
export const probesMax = 3;
/** The minimum number of recent statements on which the breaker bases its decision. */
const sampleSize = 10;

/** How many statements have ended in time, and how many have timed out. */
export interface StatementCounts {
  readonly inTime: number;
  readonly timedOut: number;
}

/** The circuit breaker of one account on one server. */
export class Breaker {
  #state: BreakerState = 'closed';
  #openedAtMs = 0;
  /** The counts of the latest steps, oldest first. */
  #recent: StatementCounts[] = [];

  get state(): BreakerState {
    return this.#state;
  }

  /** `delta` counts the statements since the previous step. */
  step(delta: StatementCounts, time: { readonly nowMs: number; readonly openMs: number }): void {
    if (this.#state === 'open') {
      if (time.nowMs - this.#openedAtMs >= time.openMs) this.#enter('probing');
      return;
    }
    const { inTime, timedOut } = this.#remember(delta);
    const hasFailed =
      this.#state === 'probing'
        ? timedOut > 0
        : inTime + timedOut >= sampleSize && timedOut > inTime;
    if (hasFailed) {
      this.#openedAtMs = time.nowMs;
      this.#enter('open');
    } else if (this.#state === 'probing' && inTime >= probesMax) this.#enter('closed');
  }

  #enter(state: BreakerState): void {
    this.#state = state;
    this.#recent = [];
  }

  /** Returns the sum over the fewest recent steps that make up a sample. */
  #remember(delta: StatementCounts): StatementCounts {
    if (delta.inTime + delta.timedOut > 0) this.#recent.push(delta);
    const sample: StatementCounts[] = [];
    const sum = { inTime: 0, timedOut: 0 };
    for (const counts of this.#recent.toReversed()) {
      if (sum.inTime + sum.timedOut >= sampleSize) break;
      sample.unshift(counts);
      sum.inTime += counts.inTime;
      sum.timedOut += counts.timedOut;
    }
    this.#recent = sample;
    return sum;
  }
}
