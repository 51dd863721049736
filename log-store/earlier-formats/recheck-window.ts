import { type LogIndex, logIndex } from '../../raft/core/types.ts';

interface Stretch {
  firstIndex: LogIndex;
  bytes: number;
}

/**
 * Four stretches cover everything that may be only in LevelDB's write-ahead log. LevelDB keeps at
 * most two write buffers, each of at most `stretchBytes` plus its last batch. A stretch exceeds
 * `stretchBytes` before the next begins. So a buffer holds at most one whole stretch, at its end,
 * and a part of one more.
 */
const stretchesMax = 4;

/**
 * Tracks the index from which the next open must check every record. LevelDB can silently lose only
 * what is in its write-ahead log, because its manifest lists the tables.
 *
 * Invariant: the stretches ascend by `firstIndex`, and none starts past the next entry.
 */
export class RecheckWindow {
  readonly #stretches: Stretch[];
  readonly #stretchBytes: number;

  constructor(options: { readonly from: LogIndex; readonly stretchBytes: number }) {
    this.#stretches = [{ firstIndex: options.from, bytes: 0 }];
    this.#stretchBytes = options.stretchBytes;
  }

  get from(): LogIndex {
    return this.#stretches[0]?.firstIndex ?? logIndex(1);
  }

  /** Records a write of `bytes` whose entries start at `firstIndex`. */
  add(firstIndex: LogIndex, bytes: number): void {
    const current = this.#stretches.at(-1);
    if (current !== undefined && current.bytes <= this.#stretchBytes) {
      current.bytes += bytes;
      return;
    }
    this.#stretches.push({ firstIndex, bytes });
    if (this.#stretches.length > stretchesMax) this.#stretches.shift();
  }

  /** A truncation is in the write-ahead log too, so the window must include its indexes. */
  truncate(from: LogIndex): void {
    for (const stretch of this.#stretches) {
      if (stretch.firstIndex > from) stretch.firstIndex = from;
    }
  }
}
