import { burdenOf, type Configuration, keepBest } from './configuration.ts';
import type { OpenOperations } from './open-operations.ts';
import type { StepBudget } from './step-budget.ts';

/**
 * The undominated configurations at one point of the history. When there are more than twice the
 * width, only those with the lowest `burdenOf` are kept.
 */
export class Frontier {
  readonly #open: OpenOperations;
  readonly #budget: StepBudget;
  readonly #width: number;
  /** Grouped by state, because only configurations with equal states dominate each other. */
  readonly #byState = new Map<number, Configuration[]>();
  #count = 0;
  /** Whether an undominated configuration was dropped. */
  isNarrowed = false;

  constructor(options: {
    readonly open: OpenOperations;
    readonly budget: StepBudget;
    readonly width: number;
  }) {
    this.#open = options.open;
    this.#budget = options.budget;
    this.#width = options.width;
  }

  add(configuration: Configuration): void {
    const kept = this.#byState.getOrInsert(configuration.state, []);
    this.#count -= kept.length;
    this.#budget.spend(keepBest(kept, configuration, this.#open));
    this.#count += kept.length;
    if (this.#count > this.#width * 2) this.#narrow();
  }

  /** Returns at most `width` configurations. */
  all(): Configuration[] {
    if (this.#count > this.#width) this.#narrow();
    return [...this.#byState.values()].flat();
  }

  #narrow(): void {
    this.isNarrowed = true;
    const ranked = [...this.#byState.values()].flat().map((configuration) => ({
      configuration,
      burden: burdenOf(configuration, this.#open),
    }));
    this.#budget.spend(ranked.length);
    ranked.sort((one, other) => one.burden - other.burden);
    this.#byState.clear();
    this.#count = Math.min(ranked.length, this.#width);
    for (const { configuration } of ranked.slice(0, this.#width)) {
      const kept = this.#byState.getOrInsert(configuration.state, []);
      kept.push(configuration);
    }
  }
}
