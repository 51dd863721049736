import { concatBytes } from '../base/bytes.ts';
import type { Entry } from '../raft/core/entry.ts';
import { encodeFrames } from './log-frames.ts';
import { createCompressor } from './piece-content.ts';

/** Entries go to the compressor in batches of this size: each is a trip to the thread pool. */
const batchBytes = 1024 * 1024;

/** A part of a piece, ready to be stored. */
export interface BuiltPart {
  /** Its frames before compression, in batches. */
  readonly frames: readonly Uint8Array[];
  readonly stored: Uint8Array;
}

/** Collects the entries of one part, and compresses them in the background while more arrive. */
export class PartBuilder {
  readonly #compressor: ReturnType<typeof createCompressor> | null;
  readonly #compressed: Promise<Uint8Array[]> | null;
  readonly #frames: Uint8Array[] = [];
  #batch: Entry[] = [];
  #batchFrom = 0;
  #payloadBytes = 0;

  constructor({ isCompressed }: { readonly isCompressed: boolean }) {
    this.#compressor = isCompressed ? createCompressor() : null;
    this.#compressed = this.#compressor?.toArray() ?? null;
    this.#compressed?.catch(() => undefined);
  }

  get payloadBytes(): number {
    return this.#payloadBytes;
  }

  add(entry: Entry): void {
    this.#batch.push(entry);
    this.#payloadBytes += entry.payload.length;
    if (this.#payloadBytes - this.#batchFrom >= batchBytes) this.#endBatch();
  }

  /** No entry may be added afterwards. */
  async finish(): Promise<BuiltPart> {
    this.#endBatch();
    this.#compressor?.end();
    return { frames: this.#frames, stored: concatBytes((await this.#compressed) ?? this.#frames) };
  }

  #endBatch(): void {
    if (this.#batch.length === 0) return;
    const frames = encodeFrames(this.#batch);
    this.#frames.push(frames);
    this.#compressor?.write(frames);
    this.#batch = [];
    this.#batchFrom = this.#payloadBytes;
  }
}
