import { ByteWriter, setU32 } from '../../base/bytes.ts';
import { Slab } from '../../base/slab.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { frame, frameKind, readInteger, unframe, writeInteger } from '../frame-codec.ts';
import {
  readSnapshot,
  readState,
  type StoredSnapshot,
  type StoredState,
  writeSnapshot,
  writeState,
} from '../meta-codec.ts';

/**
 * In a segment, each batch is a header followed by the records of its entries
 * (`../record-codec.ts`). A header begins like a record, so that a reader can step over both:
 *
 * ```text
 * 0  u32  2, where a record has 1 in its first byte
 * 4  u32  length of the rest
 * 8  a frame (`../frame-codec.ts`): salt, number of entries, truncation, state, snapshot
 * ```
 *
 * The state has the checksum of the last record, and each record that of the one before it. So the
 * header validates all records of its batch, and no byte needs a second checksum.
 *
 * The salt is random and never leaves the node. So neither a segment of another log, nor a row that
 * a user has made to look like a header, is taken for one.
 */
const headerTag = 2;
const prefixBytes = 8;
const saltOffset = 13;
/** Only a header with a snapshot is longer. */
const usualBytesMax = 176;
const headers = new Slab(8 * 1024);

export interface BatchHeader {
  readonly entryCount: number;
  /** Entries from this index on were removed first. */
  readonly truncateFrom: LogIndex | null;
  /** The state of the log after the batch. */
  readonly state: StoredState;
  /** Null unless the batch compacts the log. */
  readonly snapshot: StoredSnapshot | null;
}

export function encodeBatchHeader(header: BatchHeader, salt: number): Uint8Array {
  const write = (body: ByteWriter): void => {
    writeInteger(body.u32(salt).u32(header.entryCount), header.truncateFrom ?? 0);
    writeState(body, header.state);
    if (header.snapshot !== null) writeSnapshot(body, header.snapshot);
  };
  const prefix = new ByteWriter(headers.allocate(usualBytesMax)).u32(headerTag).u32(0);
  const bytes = frame(frameKind.batch, write, prefix);
  setU32(bytes, 4, bytes.length - prefixBytes);
  return bytes;
}

/** The length of the header that begins at `offset`, or null if none begins there. Not checked. */
export function batchHeaderLength(bytes: Buffer, offset: number): number | null {
  if (offset + prefixBytes > bytes.length || bytes.readUInt32LE(offset) !== headerTag) return null;
  return prefixBytes + bytes.readUInt32LE(offset + 4);
}

/** Null unless a complete header of this log begins at `offset`. */
export function decodeBatchHeader(bytes: Buffer, offset: number, salt: number): BatchHeader | null {
  const length = batchHeaderLength(bytes, offset);
  if (length === null || offset + length > bytes.length) return null;
  return unframe(bytes.subarray(offset + prefixBytes, offset + length), frameKind.batch, (body) => {
    if (body.u32() !== salt) return null;
    const entryCount = body.u32();
    const from = logIndex(readInteger(body));
    const state = readState(body);
    const snapshot = body.left === 0 ? null : readSnapshot(body);
    return { entryCount, truncateFrom: from === 0 ? null : from, state, snapshot };
  });
}

/** Finds the complete headers of this log at any offset, also after damaged bytes. */
export function* findBatchHeaders(bytes: Buffer, salt: number): Generator<BatchHeader> {
  const wanted = Buffer.alloc(4);
  wanted.writeUInt32LE(salt);
  for (let at = bytes.indexOf(wanted, saltOffset); at >= 0; at = bytes.indexOf(wanted, at + 1)) {
    const header = decodeBatchHeader(bytes, at - saltOffset, salt);
    if (header !== null) yield header;
  }
}
