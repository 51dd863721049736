import { type Clock, SystemClock } from '../../base/clock.ts';
import type { LoadCounts } from '../../cli/fault-test/load/recorder.ts';
import { isEnough, type Rates, serviceMs, serviceWithinMs } from './checks/minima.ts';

interface Sample {
  /** Monotonic. */
  readonly atMs: number;
  readonly ok: number;
  readonly writes: number;
}

const everyMs = 250;
/**
 * A margin on the required rates. Clients report only twice a second, and the later check of the
 * history must not find less service than the meter did.
 */
const reserve = 1.5;

/**
 * Watches the clients' successful operations, so that a fault begins only while there is service,
 * and lasts until service has resumed.
 */
export class ServiceMeter {
  readonly #counts: () => LoadCounts;
  readonly #needed: Rates;
  readonly #clock: Clock;

  constructor(counts: () => LoadCounts, needed: Rates, clock: Clock = new SystemClock()) {
    this.#counts = counts;
    this.#clock = clock;
    this.#needed = {
      okPerSecond: needed.okPerSecond * reserve,
      writesPerSecond: needed.writesPerSecond * reserve,
    };
  }

  /**
   * Resolves once service has been sustained, or after a timeout, which the final checks then
   * report.
   */
  async served(signal: AbortSignal): Promise<void> {
    const begunMs = this.#clock.monotonicMs();
    const samples: Sample[] = [];
    while (this.#clock.monotonicMs() - begunMs < serviceWithinMs && !signal.aborted) {
      const now = { atMs: this.#clock.monotonicMs(), ...this.#counts() };
      samples.push(now);
      while ((samples[1]?.atMs ?? Number.POSITIVE_INFINITY) <= now.atMs - serviceMs)
        samples.shift();
      const [oldest = now] = samples;
      if (oldest.atMs <= now.atMs - serviceMs && isEnough(ratesOf(oldest, now), this.#needed))
        return;
      await this.#clock.delay(everyMs, { signal }).catch(() => undefined);
    }
  }
}

function ratesOf(from: Sample, to: Sample): Rates {
  const lasted = (to.atMs - from.atMs) / 1000;
  return {
    okPerSecond: (to.ok - from.ok) / lasted,
    writesPerSecond: (to.writes - from.writes) / lasted,
  };
}
