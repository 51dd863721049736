/** The primary counts as busy when this many entries wait for their commit. */
const busyFromEntries = 4;
/** It then counts as busy for this many further entries. */
const busyForEntries = 16;
/** With rounds of this length, waiting for the next one costs more than a shared sync saves. */
const longRoundMs = 10;
/** Distance and slow disks lengthen every round, but a busy processor leaves some quick ones. */
const longRoundsMin = 300;

interface LogPosition {
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/**
 * Decides whether new transactions wait, so that they are proposed together. A busy primary with
 * quick rounds has one proposal in flight. Any other proposes each transaction at once. See
 * "Gathering" in DESIGN.md.
 */
export class Gathering {
  #busyUpToIndex = 0;
  #seenIndex = 0;
  /** The entry whose commit ends the round that is being timed; 0 if there is none. */
  #timedIndex = 0;
  #timedSinceMs = 0;
  #longRoundsInARow = 0;

  /** Call it whenever a transaction has arrived or the log has changed. */
  shouldWait(log: LogPosition, nowMs: number): boolean {
    this.#timeRound(log, nowMs);
    if (this.#longRoundsInARow >= longRoundsMin) return false;
    const uncommitted = log.lastIndex - log.commitIndex;
    if (uncommitted >= busyFromEntries) this.#busyUpToIndex = log.lastIndex + busyForEntries;
    return uncommitted > 0 && log.lastIndex < this.#busyUpToIndex;
  }

  #timeRound({ lastIndex, commitIndex }: LogPosition, nowMs: number): void {
    if (this.#timedIndex > 0 && commitIndex >= this.#timedIndex) {
      const isLong = nowMs - this.#timedSinceMs >= longRoundMs;
      this.#longRoundsInARow = isLong ? this.#longRoundsInARow + 1 : 0;
      this.#timedIndex = 0;
    }
    // An entry that was seen before is already partly through its round.
    if (this.#timedIndex === 0 && lastIndex > Math.max(commitIndex, this.#seenIndex)) {
      this.#timedIndex = lastIndex;
      this.#timedSinceMs = nowMs;
    }
    this.#seenIndex = lastIndex;
  }
}
