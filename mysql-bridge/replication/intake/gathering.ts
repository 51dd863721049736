/** The primary counts as busy when this many entries wait for their commit. */
const busyFromEntries = 4;
/** It then counts as busy for this many further entries. */
const busyForEntries = 16;

/**
 * Decides whether new transactions wait, so that they are proposed together. A busy primary has one
 * proposal in flight. Any other proposes each transaction at once. See "Gathering" in DESIGN.md.
 */
export class Gathering {
  #busyUpToIndex = 0;

  /** Call it whenever a transaction has arrived or the log has changed. */
  shouldWait(log: { readonly lastIndex: number; readonly commitIndex: number }): boolean {
    const uncommitted = log.lastIndex - log.commitIndex;
    if (uncommitted >= busyFromEntries) this.#busyUpToIndex = log.lastIndex + busyForEntries;
    return uncommitted > 0 && log.lastIndex < this.#busyUpToIndex;
  }
}
