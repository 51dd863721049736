/** The lines of `count` records. */
export interface EncodedRecords {
  readonly lines: Buffer;
  readonly count: number;
}

/** Small batches are joined up to this size, so that a backlog needs few writes. */
const joinedBytesMax = 256 * 1024;
const joinedBatchesMax = 1024;

/** The records that wait for their destination, in order. Pure. */
export class RecordQueue {
  readonly #bytesMax: number;
  readonly #batches: EncodedRecords[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /** Returns false if the batch does not fit. */
  add(batch: EncodedRecords): boolean {
    if (this.#bytes + batch.lines.length > this.#bytesMax) return false;
    this.#batches.push(batch);
    this.#bytes += batch.lines.length;
    return true;
  }

  /** Puts older records before all others, even if the queue is full. */
  addFirst(batch: EncodedRecords): void {
    this.#batches.unshift(batch);
    this.#bytes += batch.lines.length;
  }

  /** Removes the oldest records. Returns none if the queue is empty. */
  take(): EncodedRecords {
    const parts: Buffer[] = [];
    let bytes = 0;
    let count = 0;
    for (const batch of this.#batches) {
      if (bytes >= joinedBytesMax || parts.length === joinedBatchesMax) break;
      parts.push(batch.lines);
      bytes += batch.lines.length;
      count += batch.count;
    }
    this.#batches.splice(0, parts.length);
    this.#bytes -= bytes;
    return { lines: Buffer.concat(parts), count };
  }
}
