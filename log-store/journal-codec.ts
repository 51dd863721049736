import { crc32c } from '../base/crc32c.ts';
import type { BatchOperation } from './write-plan.ts';

/**
 * A frame of the journal holds the engine operations of one batch. Numbers are little-endian:
 *
 * ```text
 *  0  u32  CRC-32C of the rest, continued from the journal's salt
 *  4  u32  length of the frame, with this header
 *  8  u64  sequence number of the batch
 * 16  operations, each: u8 key length, u32 value length (all ones: a deletion), key, value
 * ```
 *
 * The salt is random and stays on this node. So neither the journal of another log, nor a row that
 * a user has made to look like a frame, passes for one.
 */
const headerBytes = 16;
const operationHeaderBytes = 5;
const deletion = 0xffff_ffff;

/** Each frame begins a block, so that a torn write cannot harm an earlier frame. */
export const blockBytes = 4096;

export interface Frame {
  readonly sequence: number;
  readonly operations: readonly BatchOperation[];
}

/** How much of the journal a frame with these operations takes: a whole number of blocks. */
export function frameBytes(operations: readonly BatchOperation[]): number {
  let bytes = headerBytes;
  for (const operation of operations) {
    bytes += operationHeaderBytes + operation.key.length;
    if (operation.type === 'put') bytes += operation.value.length;
  }
  return wholeBlocks(bytes);
}

/** Writes the frame at the start of `into`, which must have room for `frameBytes`. */
export function encodeFrame(frame: Frame, salt: number, into: Buffer): void {
  let at = headerBytes;
  for (const operation of frame.operations) {
    at = into.writeUInt8(operation.key.length, at);
    at = into.writeUInt32LE(operation.type === 'put' ? operation.value.length : deletion, at);
    into.set(operation.key, at);
    at += operation.key.length;
    if (operation.type === 'del') continue;
    into.set(operation.value, at);
    at += operation.value.length;
  }
  into.writeUInt32LE(at, 4);
  into.writeBigUInt64LE(BigInt(frame.sequence), 8);
  into.writeUInt32LE(crc32c(into.subarray(4, at), salt), 0);
}

/** Every whole frame in a journal whose batch is newer than `after`, oldest first. */
export function decodeFrames(journal: Buffer, salt: number, after: number): Frame[] {
  const frames: Frame[] = [];
  for (let at = 0; at + blockBytes <= journal.length; at += blockBytes) {
    const length = journal.readUInt32LE(at + 4);
    const sequence = Number(journal.readBigUInt64LE(at + 8));
    if (sequence <= after || length < headerBytes || at + length > journal.length) continue;
    const bytes = journal.subarray(at, at + length);
    if (bytes.readUInt32LE(0) !== crc32c(bytes.subarray(4), salt)) continue;
    frames.push({ sequence, operations: decodeOperations(bytes) });
    at += wholeBlocks(length) - blockBytes;
  }
  return frames.sort((left, right) => left.sequence - right.sequence);
}

function decodeOperations(frame: Buffer): BatchOperation[] {
  const operations: BatchOperation[] = [];
  for (let at = headerBytes; at < frame.length; ) {
    const keyAt = at + operationHeaderBytes;
    const valueAt = keyAt + frame.readUInt8(at);
    const valueBytes = frame.readUInt32LE(at + 1);
    const key = frame.subarray(keyAt, valueAt);
    at = valueBytes === deletion ? valueAt : valueAt + valueBytes;
    operations.push(
      valueBytes === deletion
        ? { type: 'del', key }
        : { type: 'put', key, value: frame.subarray(valueAt, at) },
    );
  }
  return operations;
}

function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / blockBytes) * blockBytes;
}
