/** A cluster that has no leader for this long needs an operator. */
export const patienceMs = 300_000;
/** An attempt that lasts longer than any wait for a leader or a lock has been doing work. */
const workMs = 120_000;
/** A statement that ends its server each time must not be repeated for ever. */
const longAttemptsMax = 5;

/** Decides when to give up on the cluster. Time that the work itself takes does not count. */
export class ClusterOutage {
  #sinceMs: number | null = null;
  #latestMs = 0;
  #longAttempts = 0;

  /** Takes the time of a failed attempt. */
  isTooLongAt(nowMs: number): boolean {
    const isAfterWork = this.#sinceMs !== null && nowMs - this.#latestMs > workMs;
    if (isAfterWork) this.#longAttempts += 1;
    if (isAfterWork || this.#sinceMs === null) this.#sinceMs = nowMs;
    this.#latestMs = nowMs;
    return nowMs - this.#sinceMs > patienceMs || this.#longAttempts >= longAttemptsMax;
  }
}
