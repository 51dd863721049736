import { ByteReader, BytesError, ByteWriter, concatBytes } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { type Entry, EntryKind } from '../../raft/core/entry.ts';
import { type LogIndex, logIndex, term } from '../../raft/core/types.ts';

/** A watermark: every commit that was acknowledged before `atMs` is at or below `index`. */
export interface LogWatermark {
  readonly index: LogIndex;
  /** The wall-clock time on the sending node. */
  readonly atMs: number;
}

/** The unit that a node sends to a backup. Segments store the entries in the same format. */
export type LogFrame =
  | { readonly kind: 'entry'; readonly entry: Entry; readonly bytes: Uint8Array }
  | { readonly kind: 'mark'; readonly mark: LogWatermark };

//  0  4  length of what follows the checksum
//  4  4  CRC-32 of it
//  8  1  kind of the entry as Raft counts it; 255: a watermark
//  9  8  log index
// 17  8  term; in a watermark, milliseconds since 1970
// 25     payload

const frameHeadBytes = 25;
const checkedFrom = 8;
const markKind = 255;
/** Far above the maximum size of an entry, so a greater length indicates damage. */
const frameBytesMax = 256 * 1024 * 1024;

export function encodeFrames(entries: readonly Entry[]): Uint8Array {
  const parts = entries.flatMap(({ kind, index, term: entryTerm, payload }) => [
    frameHead({ kind, index, number: entryTerm }, payload),
    payload,
  ]);
  return concatBytes(parts);
}

export function encodeWatermark({ index, atMs }: LogWatermark): Uint8Array {
  return frameHead({ kind: markKind, index, number: atMs }, new Uint8Array(0));
}

function frameHead(
  fields: { readonly kind: number; readonly index: number; readonly number: number },
  payload: Uint8Array,
): Uint8Array {
  const checked = new ByteWriter(frameHeadBytes)
    .u8(fields.kind)
    .u64(BigInt(fields.index))
    .u64(BigInt(fields.number))
    .finish();
  return new ByteWriter(frameHeadBytes)
    .u32(checked.length + payload.length)
    .u32(crc32(payload, crc32(checked)))
    .bytes(checked)
    .finish();
}

/** Splits a byte stream into frames, whatever the size of its chunks. */
export class FrameCutter {
  #parts: Uint8Array[] = [];
  #length = 0;
  #needed = checkedFrom;

  /** The buffered bytes of an incomplete frame. */
  get pendingBytes(): number {
    return this.#length;
  }

  /** Throws `BytesError` on damage. Payloads are views on memory that nobody writes to again. */
  push(chunk: Uint8Array): readonly LogFrame[] {
    this.#parts.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) return [];
    const bytes = concatBytes(this.#parts);
    const frames: LogFrame[] = [];
    let at = 0;
    for (;;) {
      this.#needed = neededAt(bytes, at);
      if (bytes.length - at < this.#needed) break;
      frames.push(decodeFrame(bytes.subarray(at, at + this.#needed)));
      at += this.#needed;
    }
    this.#parts = [bytes.subarray(at)];
    this.#length = bytes.length - at;
    return frames;
  }
}

/** The size of the frame at this offset, or of its prefix while the length has not arrived. */
function neededAt(bytes: Uint8Array, at: number): number {
  if (bytes.length - at < checkedFrom) return checkedFrom;
  const length = new ByteReader(bytes, at).u32();
  if (length < frameHeadBytes - checkedFrom || length > frameBytesMax)
    throw new BytesError(`${length} is not a valid length for a log frame`);
  return checkedFrom + length;
}

function decodeFrame(bytes: Uint8Array): LogFrame {
  const reader = new ByteReader(bytes, 4);
  if (reader.u32() !== crc32(bytes.subarray(checkedFrom)))
    throw new BytesError('the checksum of a log frame is wrong');
  const kind = reader.u8();
  const index = logIndex(Number(reader.u64()));
  const number = Number(reader.u64());
  if (kind === markKind) return { kind: 'mark', mark: { index, atMs: number } };
  const entryKind = Object.values(EntryKind).find((known) => known === kind);
  if (entryKind === undefined) throw new BytesError(`${kind} is not a known kind of log entry`);
  const entry = { kind: entryKind, index, term: term(number), payload: reader.rest() };
  return { kind: 'entry', entry, bytes };
}
