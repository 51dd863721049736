const slots = 65_536;
const idBytes = slots * Int32Array.BYTES_PER_ELEMENT;
const indexBytes = slots * Float64Array.BYTES_PER_ELEMENT;

/** A connection to the primary of a term. */
interface ServedId {
  readonly term: number;
  readonly connectionId: number;
}

/**
 * The connections to the local primary on which clients have lately sent commands, in memory that
 * the workers share. The audit log asks it whether a statement in the Raft log came through a port.
 * The id alone does not say so, because a binlog that root replays brings its own ids along.
 *
 * A connection gives way to one whose id is a multiple of 65,536 higher. Its statement is then
 * recorded twice, and is never left out.
 */
export class SharedServedIds {
  readonly buffer: SharedArrayBuffer;
  readonly #ids: Int32Array;
  readonly #upTo: Float64Array;

  constructor(buffer: SharedArrayBuffer) {
    this.buffer = buffer;
    this.#ids = new Int32Array(buffer, 0, slots);
    this.#upTo = new Float64Array(buffer, idBytes, slots);
  }

  static allocate(): SharedServedIds {
    return new SharedServedIds(new SharedArrayBuffer(idBytes + indexBytes));
  }

  /** The connection's commands end at or before the log index `upTo`: Infinity while one runs. */
  mark({ connectionId, term }: ServedId, upTo: number): void {
    const slot = connectionId % slots;
    this.#upTo[slot] = upTo;
    // The atomic store also makes the index visible to the other threads.
    Atomics.store(this.#ids, slot, cellOf(term, connectionId));
  }

  /** Leaves what the connection commits after this index to the primary's node to record. */
  giveUp(id: ServedId, after: number): void {
    // A negative number tells this from the end of a command.
    if (this.#upToOf(id) !== null) this.mark(id, -1 - after);
  }

  /** Whether the node of a client records what the connection has committed at this index. */
  claimOn(id: ServedId, index: number): 'none' | 'running' | 'answered' | 'given-up' {
    const upTo = this.#upToOf(id);
    if (upTo === null) return 'none';
    if (upTo === Number.POSITIVE_INFINITY) return 'running';
    if (upTo < 0) return index > -1 - upTo ? 'given-up' : 'answered';
    return index <= upTo ? 'answered' : 'none';
  }

  #upToOf({ connectionId, term }: ServedId): number | null {
    const slot = connectionId % slots;
    const isServed = Atomics.load(this.#ids, slot) === cellOf(term, connectionId);
    return isServed ? (this.#upTo[slot] ?? 0) : null;
  }
}

/** Ids begin again with each server process, so the term is part of the value, which is never 0. */
function cellOf(term: number, connectionId: number): number {
  return (1 << 31) | (term << 16) | (connectionId >>> 16);
}
