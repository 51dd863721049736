/** The interval at which sessions are polled while a worker waits for them to become idle. */
export const idlePollMs = 1;
/** This many consecutive polls without a command make an idle period. */
const quietPollsMin = 20;

/**
 * Detects an idle period of a worker's sessions: the requests of applications have finished, and no
 * command has begun for a while.
 */
export class IdlePeriod {
  #polledAtMs = Number.NEGATIVE_INFINITY;
  #commandsSeen = -1;
  #quietPolls = 0;

  /**
   * Begins a poll. Returns null if it comes too soon after the previous one: a thread that was
   * starved of CPU gets many polls at once, without having read its sockets in between.
   */
  begin(nowMs: number): 'first' | 'next' | null {
    const sinceMs = nowMs - this.#polledAtMs;
    if (sinceMs < idlePollMs / 2) return null;
    this.#polledAtMs = nowMs;
    return sinceMs === Number.POSITIVE_INFINITY ? 'first' : 'next';
  }

  /** Ends a poll. The interval counts from here, or slow polls would leave no pause. */
  end(nowMs: number): void {
    this.#polledAtMs = nowMs;
  }

  /** `commandsTotal` counts all commands begun. Returns true once, when the period is complete. */
  poll(commandsTotal: number, isBusy: boolean): boolean {
    const isQuiet = commandsTotal === this.#commandsSeen && !isBusy;
    this.#commandsSeen = commandsTotal;
    this.#quietPolls = isQuiet ? this.#quietPolls + 1 : 0;
    return this.#quietPolls === quietPollsMin;
  }
}
