import { assert } from '../../base/assert.ts';

/** `cluster` mixes most kinds of faults, so it gets three shares. Any other scenario gets one. */
const weights: Readonly<Record<string, number>> = { cluster: 3 };

interface Share {
  readonly scenario: string;
  started: number;
  running: number;
  weightedMs: number;
}

/**
 * Divides the time of a search among scenarios. With equal numbers of seeds, the scenario with the
 * longest runs would take most of it.
 */
export class TimeShares {
  readonly #shares: readonly Share[];
  readonly #firstSeed: number;
  #chargedMs = 0;

  constructor(scenarios: readonly string[], firstSeed: number) {
    this.#shares = scenarios.map((scenario) => ({
      scenario,
      started: 0,
      running: 0,
      weightedMs: 0,
    }));
    this.#firstSeed = firstSeed;
  }

  /** Returns the next seed of the scenario that has had the least of its share. */
  start(nowMs: number): { readonly scenario: string; readonly seed: number } {
    this.#charge(nowMs);
    const [share] = this.#shares.toSorted(
      (one, other) => one.weightedMs - other.weightedMs || one.started - other.started,
    );
    assert(share !== undefined, 'a search has a scenario');
    share.started += 1;
    share.running += 1;
    return { scenario: share.scenario, seed: this.#firstSeed + share.started - 1 };
  }

  end(scenario: string, nowMs: number): void {
    this.#charge(nowMs);
    const share = this.#shares.find((one) => one.scenario === scenario);
    assert(share !== undefined && share.running > 0, `a seed of ${scenario} is running`);
    share.running -= 1;
  }

  /** Running seeds count too, or all workers would take a slow scenario before its first result. */
  #charge(nowMs: number): void {
    for (const share of this.#shares)
      share.weightedMs +=
        (share.running * (nowMs - this.#chargedMs)) / (weights[share.scenario] ?? 1);
    this.#chargedMs = nowMs;
  }
}
