/** A set of GTIDs. */
interface Transactions<T> {
  readonly isEmpty: boolean;
  subtract(other: T): T;
}

/**
 * What a server was ever seen to have executed on its data. Within one life that only grows. A
 * crash may take back the newest transactions, but never all: a server that has none left was told
 * to forget them, and still has their rows.
 */
export class ExecutedMemory<T extends Transactions<T>> {
  #seen: T | null = null;

  /**
   * Answers what it has forgotten. That is remembered for as long as the data stays, because a
   * server that is killed for another reason starts without any trace of it.
   */
  look(executed: T, { isSameLife }: { readonly isSameLife: boolean }): T {
    const mustBeThere = isSameLife || executed.isEmpty ? (this.#seen ?? executed) : executed;
    const vanished = mustBeThere.subtract(executed);
    if (vanished.isEmpty) this.#seen = executed;
    return vanished;
  }

  /** The data is new. */
  forget(): void {
    this.#seen = null;
  }
}
