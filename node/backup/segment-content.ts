import { promisify } from 'node:util';
import {
  constants,
  createZstdCompress,
  type ZstdCompress,
  zstdCompress,
  zstdDecompress,
} from 'node:zlib';
import { BytesError, concatBytes } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { messageOf } from '../../base/errors.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { FrameCutter } from './log-frames.ts';
import { partName, type SegmentManifest, segmentName } from './manifests.ts';
import type { ObjectStore } from './store/object-store.ts';

// Reads the entries of a segment from its parts. Each part is an object with frames, compressed or
// not.

/** The readable content of a segment. */
export interface SegmentContent {
  /** All entries before the first damaged or missing part. */
  readonly entries: readonly Entry[];
  /** The frames of those entries. */
  readonly bytes: Uint8Array;
  /** Names the object that is damaged or missing; null if the segment is intact. */
  readonly damage: string | null;
}

/** No uncompressed part begins like this: as the length of a frame, it is above the maximum. */
const zstdMagic = [0x28, 0xb5, 0x2f, 0xfd];
const partBytesMax = 512 * 1024 * 1024;

/**
 * These settings are fast, because the hash table fits into the L1 cache. The checksum attributes
 * damage to the right object.
 */
const params = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_hashLog]: 12,
  [constants.ZSTD_c_checksumFlag]: 1,
};

/** With a buffer that fits any result, zstd needs one pass, and copies neither input nor output. */
export function compress(bytes: Uint8Array): Promise<Uint8Array> {
  const chunkSize = bytes.length + (bytes.length >>> 7) + 1024;
  return promisify(zstdCompress)(bytes, { chunkSize, params });
}

/** A stream that compresses in the same way. */
export function createCompressor(): ZstdCompress {
  return createZstdCompress({ chunkSize: 1024 * 1024, params });
}

/** Each chunk is allocated in full, and is one trip to the thread pool. */
function chunkSizeFor({ length }: Uint8Array): number {
  return Math.min(4 * 1024 * 1024, Math.max(16 * 1024, 8 * length));
}

export async function readSegmentContent(
  store: ObjectStore,
  segment: SegmentManifest,
): Promise<SegmentContent> {
  let content = await readParts(store, segment.first, segment.bytes);
  // A running backup may have joined the parts meanwhile.
  if (content.damage !== null) content = await readParts(store, segment.first, segment.bytes);
  if (content.damage !== null) return content;
  const { entries, bytes } = content;
  if (entries.length === segment.last - segment.first + 1 && crc32(bytes) === segment.crc32)
    return content;
  const damage = `${partName(segment.first, 0)} does not hold what ${segmentName(segment.first)}.json says`;
  return { entries: [], bytes: new Uint8Array(0), damage };
}

/** Reads parts in order until there are `bytesWanted`, or one is damaged or missing. */
export async function readParts(
  store: ObjectStore,
  first: number,
  bytesWanted: number,
): Promise<SegmentContent> {
  const parts: Uint8Array[] = [];
  const entries: Entry[] = [];
  let damage: string | null = null;
  let previous = '';
  for (let offset = 0; offset < bytesWanted && damage === null;) {
    const name = partName(first, offset);
    const stored = await store.get(name);
    if (stored === null) {
      damage = `${name} is missing${previous && `, or ${previous} is cut short`}`;
      break;
    }
    try {
      // The first part of a finished segment is the whole segment.
      const expected = offset === 0 && Number.isFinite(bytesWanted) ? bytesWanted : 0;
      const { buffer, byteOffset, length } = await unpacked(stored, expected);
      const part = new Uint8Array(buffer, byteOffset, Math.min(length, bytesWanted - offset));
      for (const entry of entriesOf(part, first + entries.length)) entries.push(entry);
      parts.push(part);
      offset += part.length;
      previous = isCompressed(stored) ? '' : name;
    } catch (thrown) {
      damage = `${name} is damaged: ${messageOf(thrown)}`;
    }
  }
  return { entries, bytes: concatBytes(parts), damage };
}

function isCompressed(stored: Uint8Array): boolean {
  return zstdMagic.every((byte, at) => stored[at] === byte);
}

/** The frames in a part. If they fit into `bytesExpected`, they are not copied a second time. */
export async function unpacked(stored: Uint8Array, bytesExpected = 0): Promise<Uint8Array> {
  if (!isCompressed(stored)) return stored;
  return await promisify(zstdDecompress)(stored, {
    chunkSize: Math.max(chunkSizeFor(stored), Math.min(bytesExpected + 1, partBytesMax)),
    maxOutputLength: partBytesMax,
  });
}

/** Throws BytesError unless the part holds whole entries from `first` on. */
function entriesOf(part: Uint8Array, first: number): readonly Entry[] {
  const cutter = new FrameCutter();
  const entries = cutter.push(part).flatMap((frame) => (frame.kind === 'entry' ? frame.entry : []));
  if (entries.length === 0 || cutter.pendingBytes > 0) throw new BytesError('it is incomplete');
  if (entries.some(({ index }, at) => index !== first + at))
    throw new BytesError(`it does not begin at log index ${first}`);
  return entries;
}
