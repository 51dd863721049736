import { type Clock, SystemClock } from '../base/clock.ts';
import { type Check, simpleCheck } from './checks/check.ts';
import { lastResortMs, writesMin } from '../test/faults/judge/minima.ts';
import type { LoadCounts } from './load/load.ts';

const everyMs = 250;
/** Clients report twice a second, so their next reports include writes from before a wait. */
const reportLagMs = 2_000;

/** Paces a run in rounds by the number of acknowledged writes, however slowly they come. */
export class WriteMeter {
  readonly #counts: () => Pick<LoadCounts, 'writes'>;
  readonly #clock: Clock;
  readonly #standstill = new AbortController();
  #servedCount = 0;

  constructor(counts: () => Pick<LoadCounts, 'writes'>, clock: Clock = new SystemClock()) {
    this.#counts = counts;
    this.#clock = clock;
  }

  /** Aborts when a wait is given up. Further faults would only delay the verdict. */
  get standstill(): AbortSignal {
    return this.#standstill.signal;
  }

  /** Settles when enough new writes were acknowledged, or when the cluster stands still. */
  async served(signal: AbortSignal): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + lastResortMs;
    await this.#clock.delay(reportLagMs, { signal }).catch(() => undefined);
    const needed = this.#counts().writes + writesMin;
    while (this.#counts().writes < needed) {
      if (this.#clock.monotonicMs() >= deadlineMs) this.#standstill.abort();
      if (signal.aborted || this.standstill.aborted) return;
      await this.#clock.delay(everyMs, { signal }).catch(() => undefined);
    }
    this.#servedCount += 1;
  }

  check(): Check {
    const complaint = `fewer than ${writesMin} writes were acknowledged in ${lastResortMs / 1000} s`;
    return simpleCheck({
      group: 'non-vacuity',
      name: 'writes around faults',
      summary: `${this.#servedCount} waits for ${writesMin} new writes succeeded; needed: all`,
      violations: this.standstill.aborted ? [complaint] : [],
    });
  }
}
