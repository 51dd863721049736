import { type Clock, SystemClock } from '../../base/clock.ts';
import { type Check, simpleCheck } from './checks/check.ts';
import type { LoadCounts } from './load/recorder.ts';

/** Clients count as served after this many new writes. */
const writesMin = 10;

/** A wait that takes this long means that the cluster is stuck, not that the machine is slow. */
export const lastResortMs = 300_000;
const everyMs = 250;
/** Clients report twice a second, so their next reports include writes from before a wait. */
const reportLagMs = 2_000;

/** Paces a run by the number of acknowledged writes, however slowly they come. */
export class WriteMeter {
  readonly #counts: () => Pick<LoadCounts, 'writes'>;
  readonly #clock: Clock;
  readonly #stalled = new AbortController();
  #servedCount = 0;

  constructor(counts: () => Pick<LoadCounts, 'writes'>, clock: Clock = new SystemClock()) {
    this.#counts = counts;
    this.#clock = clock;
  }

  /** Aborts when a wait is given up. Further faults would only delay the verdict. */
  get stalled(): AbortSignal {
    return this.#stalled.signal;
  }

  /** Waits until enough new writes are acknowledged, for at most `lastResortMs`. */
  async served(signal: AbortSignal): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + lastResortMs;
    await this.#clock.delay(reportLagMs, { signal }).catch(() => undefined);
    const needed = this.#counts().writes + writesMin;
    while (this.#counts().writes < needed) {
      if (this.#clock.monotonicMs() >= deadlineMs) this.#stalled.abort();
      if (signal.aborted || this.stalled.aborted) return;
      await this.#clock.delay(everyMs, { signal }).catch(() => undefined);
    }
    this.#servedCount += 1;
  }

  check(): Check {
    const complaint = `fewer than ${writesMin} writes were acknowledged in ${lastResortMs / 1000} s`;
    return simpleCheck({
      group: 'availability',
      name: 'writes around faults',
      summary: `writes were acknowledged at ${this.#servedCount} points before, during and after faults`,
      violations: this.stalled.aborted ? [complaint] : [],
    });
  }
}
