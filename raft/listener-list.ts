/** Callbacks in the order of their subscription. One may subscribe while they are called. */
export class ListenerList<Listener> {
  #all: readonly Listener[] = [];

  /** The list is replaced, and never changed. */
  get all(): readonly Listener[] {
    return this.#all;
  }

  /** Returns the unsubscribe. */
  add(listener: Listener): () => void {
    this.#all = [...this.#all, listener];
    return () => {
      this.#all = this.#all.filter((other) => other !== listener);
    };
  }
}
