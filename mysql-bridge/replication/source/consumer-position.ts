import type { LogIndex } from '../../../raft/core/types.ts';

/** More than all buffers between the binlog port and a consumer's own code hold. */
const inFlightBytesMax = 32 * 1024 * 1024;
const markEveryBytes = 1024 * 1024;

export function isConsumerName(text: string): boolean {
  return /^[\w.-]{1,64}$/.test(text);
}

/**
 * Estimates the log index at which a consumer may resume. It confirms nothing, and may crash and
 * lose everything in flight. So the index stays at the consumer's initial cursor until much more
 * was sent.
 */
export class ConsumerPosition {
  /** Beginnings of transactions, oldest first, each with the bytes that were sent before it. */
  readonly #marks: { readonly index: LogIndex; readonly bytes: number }[] = [];
  #resumeIndex: LogIndex;
  #bytes = 0;

  constructor(firstIndex: LogIndex) {
    this.#resumeIndex = firstIndex;
  }

  get resumeIndex(): LogIndex {
    return this.#resumeIndex;
  }

  /** A transaction begins at this index. */
  begin(index: LogIndex): void {
    if (this.#bytes - (this.#marks.at(-1)?.bytes ?? 0) >= markEveryBytes)
      this.#marks.push({ index, bytes: this.#bytes });
  }

  sent(bytes: number): void {
    this.#bytes += bytes;
    while (this.#marks[0] !== undefined && this.#bytes - this.#marks[0].bytes > inFlightBytesMax) {
      this.#resumeIndex = this.#marks[0].index;
      this.#marks.shift();
    }
  }
}
