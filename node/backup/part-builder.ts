import { concatBytes } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { createCompressor } from './segment-content.ts';

/** Small frames go to the compressor in batches of this size: each is a trip to the thread pool. */
const batchBytes = 256 * 1024;

/** A part of a segment, ready to be stored. */
export interface BuiltPart {
  /** The length of its frames before compression. */
  readonly bytes: number;
  /** The checksum of the segment up to the end of this part. */
  readonly crc32: number;
  readonly stored: Uint8Array;
}

/** Collects the frames of one part, and compresses them in the background while more arrive. */
export class PartBuilder {
  readonly #compressor: ReturnType<typeof createCompressor> | null;
  readonly #compressed: Promise<Uint8Array[]> | null;
  readonly #uncompressed: Uint8Array[] = [];
  #batch: Uint8Array[] = [];
  #batchFrom = 0;
  #bytes = 0;
  #crc32: number;

  /** `crc32` is that of the segment before this part. */
  constructor(start: { readonly isCompressed: boolean; readonly crc32: number }) {
    this.#crc32 = start.crc32;
    this.#compressor = start.isCompressed ? createCompressor() : null;
    this.#compressed = this.#compressor?.toArray() ?? null;
    this.#compressed?.catch(() => undefined);
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(frame: Uint8Array): void {
    // A large frame is a batch of its own, which needs no copy.
    if (frame.length >= batchBytes) this.#endBatch();
    this.#batch.push(frame);
    this.#bytes += frame.length;
    if (this.#bytes - this.#batchFrom >= batchBytes) this.#endBatch();
  }

  /** No frame may be added afterwards. */
  async finish(): Promise<BuiltPart> {
    this.#endBatch();
    this.#compressor?.end();
    const joined = concatBytes((await this.#compressed) ?? this.#uncompressed);
    // The writer keeps hundreds of parts. A small one must not keep the compressor's buffer alive.
    const stored = joined.length < joined.buffer.byteLength ? new Uint8Array(joined) : joined;
    return { bytes: this.#bytes, crc32: this.#crc32, stored };
  }

  #endBatch(): void {
    if (this.#batch.length === 0) return;
    const frames = concatBytes(this.#batch);
    this.#crc32 = crc32(frames, this.#crc32);
    if (this.#compressor === null) this.#uncompressed.push(frames);
    else this.#compressor.write(frames);
    this.#batch = [];
    this.#batchFrom = this.#bytes;
  }
}
