import { setU32 } from '../base/bytes.ts';
import { crc32c } from '../base/crc32c.ts';
import { type Entry, EntryKind } from '../raft/core/entry.ts';
import { type LogIndex, logIndex, term } from '../raft/core/types.ts';

/**
 * The format of an entry on disk. All numbers are little-endian:
 *
 * ```text
 *  0  u8   version, 1          8  u64  term
 *  1  u8   kind               16  u64  index
 *  2  u16  zero               24  u32  checksum of the record before it in the log (0 for none)
 *  4  u32  payload length     28  u32  CRC-32C of bytes 0..27 and the payload
 *                             32  payload
 * ```
 *
 * The checksums form a chain. It detects a stale record: one that is intact, but that a later
 * write should have replaced.
 */
const recordVersion = 1;
const headerLength = 32;
const indexOffset = 16;
const previousOffset = 24;
const checksumOffset = 28;
const kinds = Object.values(EntryKind);

/** The "previous checksum" of the first entry. */
export const chainStart = 0;

/** A smaller payload is copied after its header, which is cheaper than handling two buffers. */
const copiedBytesMax = 16 * 1024;

export interface EncodedRecord {
  /** The record is the concatenation of these buffers. A large payload is not copied. */
  readonly buffers: readonly Uint8Array[];
  readonly checksum: number;
}

export interface DecodedRecord {
  readonly entry: Entry;
  readonly checksum: number;
  readonly previousChecksum: number;
}

export type RecordResult =
  | { readonly kind: 'record'; readonly record: DecodedRecord }
  | { readonly kind: 'damaged'; readonly reason: string };

export function encodeRecord(entry: Entry, previousChecksum: number): EncodedRecord {
  const { payload } = entry;
  const isCopied = payload.length <= copiedBytesMax;
  const bytes = Buffer.allocUnsafe(headerLength + (isCopied ? payload.length : 0));
  setU32(bytes, 0, recordVersion | (entry.kind << 8));
  setU32(bytes, 4, payload.length);
  setSafeInteger(bytes, 8, entry.term);
  setSafeInteger(bytes, indexOffset, entry.index);
  setU32(bytes, previousOffset, previousChecksum);
  const checksum = checksumOf(bytes, payload);
  setU32(bytes, checksumOffset, checksum);
  if (isCopied) bytes.set(payload, headerLength);
  return { buffers: isCopied ? [bytes] : [bytes, payload], checksum };
}

export function recordLength(entry: Entry): number {
  return headerLength + entry.payload.length;
}

/** The length that the record at `offset` claims to have. Only `decodeRecord` checks it. */
export function recordLengthAt(bytes: Buffer, offset: number): number {
  return (
    headerLength + (offset + headerLength <= bytes.length ? bytes.readUInt32LE(offset + 4) : 0)
  );
}

/** The index that the record at `offset` claims to have; 0 if the bytes end before it. */
export function recordIndexAt(bytes: Buffer, offset: number): number {
  return offset + headerLength <= bytes.length ? bytes.readUIntLE(offset + indexOffset, 6) : 0;
}

/** The checksum that the record at `offset` claims to continue. */
export function previousChecksumAt(bytes: Buffer, offset: number): number {
  const isThere = offset + headerLength <= bytes.length;
  return isThere ? bytes.readUInt32LE(offset + previousOffset) : chainStart;
}

/** The offset of this entry's intact record, also after damaged bytes; null if there is none. */
export function findRecord(bytes: Buffer, index: LogIndex): number | null {
  const wanted = Buffer.alloc(8);
  wanted.writeBigUInt64LE(BigInt(index));
  for (let at = bytes.indexOf(wanted, indexOffset); at >= 0; at = bytes.indexOf(wanted, at + 1)) {
    const offset = at - indexOffset;
    if (bytes[offset] !== recordVersion) continue;
    const stored = bytes.subarray(offset, offset + recordLengthAt(bytes, offset));
    if (decodeRecord(stored, index).kind === 'record') return offset;
  }
  return null;
}

/** Decodes the record that was stored for `index`. Damage is returned, and never thrown. */
export function decodeRecord(bytes: Uint8Array, index: LogIndex): RecordResult {
  if (bytes.length < headerLength) {
    return damaged(`the record has ${bytes.length} bytes, its header alone has ${headerLength}`);
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const version = view.getUint8(0);
  const length = view.getUint32(4, true);
  if (bytes.length - headerLength !== length) {
    return damaged(
      `the header says ${length} payload bytes, ${bytes.length - headerLength} follow`,
    );
  }
  const stored = view.getUint32(checksumOffset, true);
  const payload = plainBytes(bytes, headerLength);
  const checksum = checksumOf(bytes, payload);
  if (stored !== checksum) {
    return damaged(`its checksum is ${hex(checksum)}, ${hex(stored)} was stored`);
  }
  // The checksum is valid, so a mismatch below means a newer version, or a misplaced record.
  if (version !== recordVersion) return damaged(`record version ${version} is unknown here`);
  const kind = kinds.find((known) => known === view.getUint8(1));
  if (kind === undefined) return damaged(`entry kind ${view.getUint8(1)} is unknown here`);
  const entryTerm = getSafeInteger(view, 8);
  const entryIndex = getSafeInteger(view, indexOffset);
  if (entryIndex !== index) return damaged(`it is missing, entry ${entryIndex} is in its place`);
  if (!Number.isSafeInteger(entryTerm)) return damaged(`its term ${entryTerm} is not a valid term`);
  return {
    kind: 'record',
    record: {
      entry: {
        term: term(entryTerm),
        index: logIndex(entryIndex),
        kind,
        payload,
      },
      checksum,
      previousChecksum: view.getUint32(previousOffset, true),
    },
  };
}

/** Returns a plain view, because some methods of `Buffer` differ from those of `Uint8Array`. */
function plainBytes(bytes: Uint8Array, offset: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + offset, bytes.length - offset);
}

function checksumOf(header: Uint8Array, payload: Uint8Array): number {
  return crc32c(payload, crc32c(header, 0, 0, checksumOffset));
}

function damaged(reason: string): RecordResult {
  return { kind: 'damaged', reason };
}

function hex(checksum: number): string {
  return `0x${checksum.toString(16).padStart(8, '0')}`;
}

function setSafeInteger(bytes: Uint8Array, offset: number, value: number): void {
  setU32(bytes, offset, value >>> 0);
  setU32(bytes, offset + 4, Math.floor(value / 2 ** 32));
}

function getSafeInteger(view: DataView, offset: number): number {
  return view.getUint32(offset + 4, true) * 2 ** 32 + view.getUint32(offset, true);
}
