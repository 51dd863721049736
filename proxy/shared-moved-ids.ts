/**
 * For each session that has moved to the local primary, the connection id that its client was
 * greeted with and the id that it has here. All workers share the table, because a KILL comes on
 * another connection. A slot is two 32-bit cells: the id here (0 if free), then the former id.
 */
export class SharedMovedIds {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Uint32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#cells = new Uint32Array(buffer);
  }

  static allocate(sessions: number): SharedMovedIds {
    return new SharedMovedIds(new SharedArrayBuffer(2 * sessions * Uint32Array.BYTES_PER_ELEMENT));
  }

  /** Returns the function that removes the entry. */
  add(greetedId: number, connectionId: number): () => void {
    const cells = this.#cells;
    for (let cell = 0; cell < cells.length; cell += 2) {
      if (Atomics.compareExchange(cells, cell, 0, connectionId) !== 0) continue;
      Atomics.store(cells, cell + 1, greetedId);
      return () => {
        Atomics.store(cells, cell + 1, 0);
        Atomics.store(cells, cell, 0);
      };
    }
    return () => undefined;
  }

  /** The ids here of the sessions that were greeted with this id. */
  find(greetedId: number): readonly number[] {
    const cells = this.#cells;
    const found: number[] = [];
    for (let cell = 0; cell < cells.length; cell += 2)
      if (Atomics.load(cells, cell + 1) === greetedId) found.push(Atomics.load(cells, cell));
    return found.filter((id) => id !== 0);
  }
}
