/** Sessions are looked at this often while they are to come to rest. */
export const lookMs = 1;
/** So many looks without a command make a lull. */
const quietLooksMin = 20;

/**
 * Tells when the sessions of a worker have come to rest: requests of applications have got to their
 * end, and no command has begun for a while.
 */
export class Lull {
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #commandsSeen = -1;
  #quietLooks = 0;

  /**
   * Null for a look that comes too soon behind the last one. A thread that had no processor for a
   * while finds many at once, and has not read its sockets in between.
   */
  begin(nowMs: number): 'first' | 'next' | null {
    const sinceMs = nowMs - this.#lookedAtMs;
    if (sinceMs < lookMs / 2) return null;
    this.#lookedAtMs = nowMs;
    return sinceMs === Number.POSITIVE_INFINITY ? 'first' : 'next';
  }

  /** The pause before the next look counts from here, or slow looks would leave no pause. */
  end(nowMs: number): void {
    this.#lookedAtMs = nowMs;
  }

  /** `commandsEver`: that have begun. True once, when the lull is there. */
  look(commandsEver: number, isBusy: boolean): boolean {
    const isQuiet = commandsEver === this.#commandsSeen && !isBusy;
    this.#commandsSeen = commandsEver;
    this.#quietLooks = isQuiet ? this.#quietLooks + 1 : 0;
    return this.#quietLooks === quietLooksMin;
  }
}
