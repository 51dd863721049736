/** `open`: commands are refused. `probing`: a few at a time may find out whether all is well. */
export const breakerStates = ['closed', 'open', 'probing'] as const;
export type BreakerState = (typeof breakerStates)[number];

/** So many probes run at a time, and so many must end in time before the breaker closes. */
export const probesMax = 3;
/** The breaker judges by at least this many of the latest statements. */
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
  /** What the latest steps have brought, oldest first. */
  #recent: StatementCounts[] = [];

  get state(): BreakerState {
    return this.#state;
  }

  /** `news` counts the statements since the previous step. */
  step(news: StatementCounts, time: { readonly nowMs: number; readonly openMs: number }): void {
    if (this.#state === 'open') {
      if (time.nowMs - this.#openedAtMs >= time.openMs) this.#enter('probing');
      return;
    }
    const { inTime, timedOut } = this.#remember(news);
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
  #remember(news: StatementCounts): StatementCounts {
    if (news.inTime + news.timedOut > 0) this.#recent.push(news);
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
