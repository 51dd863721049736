import { type LogIndex, logIndex } from '../../raft/core/types.ts';

interface Stretch {
  firstIndex: LogIndex;
  bytes: number;
}

/**
 * Four stretches cover whatever the engine may still hold in its write-ahead log alone. It keeps at
 * most two buffers, each of them at most `stretchBytes` but for its last batch; a stretch here is
 * above `stretchBytes` before the next begins. So a buffer can hold at most one whole stretch, as
 * its end, and reach into one more.
 */
const stretchesMax = 4;

/**
 * Where the next open must begin to check every record: only what lies in the write-ahead log can
 * be dropped silently by the engine, the tables are listed in its manifest.
 *
 * Invariant: the stretches are ascending in `firstIndex`, and none starts past the next entry.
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

  /** A write of so many bytes, whose entries start at this index. */
  add(firstIndex: LogIndex, bytes: number): void {
    const current = this.#stretches.at(-1);
    if (current !== undefined && current.bytes <= this.#stretchBytes) {
      current.bytes += bytes;
      return;
    }
    this.#stretches.push({ firstIndex, bytes });
    if (this.#stretches.length > stretchesMax) this.#stretches.shift();
  }

  /**
   * A removal is in the write-ahead log as well: what it touched is checked for as long as that may
   * be.
   */
  truncate(from: LogIndex): void {
    for (const stretch of this.#stretches) {
      if (stretch.firstIndex > from) stretch.firstIndex = from;
    }
  }
}
