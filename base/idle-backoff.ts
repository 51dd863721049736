/**
 * Thins out a poll while nothing happens. The caller names a value that changes with everything
 * that the poll usually finds, such as the commit index.
 */
export class IdleBackoff {
  readonly #polls: number;
  #activity: unknown = null;
  #unchanged = 0;

  /** After `polls` polls without a change, only one in `polls` is due. */
  constructor(polls: number) {
    this.#polls = polls;
  }

  reset(): void {
    this.#activity = null;
  }

  /** Call this once for each poll. Null means that the activity is not known. */
  isDue(activity: string | number | null): boolean {
    this.#unchanged = activity !== null && activity === this.#activity ? this.#unchanged + 1 : 0;
    this.#activity = activity;
    return this.#unchanged < this.#polls || this.#unchanged % this.#polls === 0;
  }
}
