/**
 * Counts the steps of a check. Every loop exits early once `isSpent`, even in the middle of an
 * event, so the caller must then discard the result.
 */
export class StepBudget {
  readonly #stepsMax: number;
  readonly #weight: number;
  #steps = 0;

  /** Each step counts `weight` times, because larger bit sets make it slower. */
  constructor(stepsMax: number, weight: number) {
    this.#stepsMax = stepsMax;
    this.#weight = weight;
  }

  get steps(): number {
    return this.#steps;
  }

  get isSpent(): boolean {
    return this.#steps > this.#stepsMax;
  }

  spend(steps: number): void {
    this.#steps += steps * this.#weight;
  }
}
