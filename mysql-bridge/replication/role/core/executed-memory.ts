/** A set of GTIDs. */
interface Transactions<T> {
  readonly isEmpty: boolean;
  subtract(other: T): T;
}

/**
 * Remembers a server's `gtid_executed`, to detect a reset. The set only grows while mysqld runs. A
 * crash may lose the newest transactions, but never all of them. So an empty set means that the
 * GTIDs were reset, while their rows are still there.
 */
export class ExecutedMemory<T extends Transactions<T>> {
  #seen: T | null = null;

  /**
   * Returns the GTIDs that have vanished. They are remembered until the data is replaced, because a
   * server that is restarted for another reason shows no trace of the reset.
   */
  observe(executed: T, { isSameProcess }: { readonly isSameProcess: boolean }): T {
    const mustBeThere = isSameProcess || executed.isEmpty ? (this.#seen ?? executed) : executed;
    const vanished = mustBeThere.subtract(executed);
    if (vanished.isEmpty) this.#seen = executed;
    return vanished;
  }

  /** Called when the data was replaced. */
  forget(): void {
    this.#seen = null;
  }
}
