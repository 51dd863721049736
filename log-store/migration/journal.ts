import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from '../../base/crc32c.ts';
import { codeOf } from '../../base/errors.ts';
import { type BatchOperation, type Engine, readValue } from '../engine.ts';
import { logStoreCorrupt } from '../errors.ts';
import { frameKind, unframe } from '../frame-codec.ts';
import { journalKey } from './level-keys.ts';

/**
 * Version 0.2.0 made a batch durable in a journal, and gave it to LevelDB later.
 *
 * The file is overwritten in a circle. Each frame begins a block, and holds LevelDB's operations
 * for one batch. Numbers are little-endian:
 *
 * ```text
 *  0  u32  CRC-32C of the rest, continued from the journal's salt
 *  4  u32  length of the frame, with this header
 *  8  u64  sequence number of the batch
 * 16  operations, each: u8 key length, u32 value length (all ones: a deletion), key, value
 * ```
 */
const fileName = 'journal';
const blockBytes = 4096;
const headerBytes = 16;
const operationHeaderBytes = 5;
const deletion = 0xffff_ffff;

interface JournalLabel {
  /** The size of the file. */
  readonly bytes: number;
  readonly salt: number;
}

interface Frame {
  readonly sequence: number;
  readonly operations: readonly BatchOperation[];
}

/**
 * Writes the journal's batches that are newer than `after` to LevelDB. A batch was begun only when
 * the one before it was durable, so a gap is damage (LOG_STORE_CORRUPT). Only the `DurableMarker`
 * shows whether a missing last batch was torn or damaged.
 */
export async function replayJournal(
  engine: Engine,
  directory: string,
  after: number,
): Promise<void> {
  const label = await readValue(engine, journalKey, {
    decode: decodeLabel,
    name: 'the label of its journal',
  });
  const path = join(directory, fileName);
  const bytes = await readFile(path).catch((thrown: unknown) => {
    if (codeOf(thrown) !== 'ENOENT') throw thrown;
    throw logStoreCorrupt({ index: null, reason: `${path} is gone` });
  });
  if (bytes.length !== label.bytes) {
    const reason = `${path} has ${bytes.length} bytes, and was created with ${label.bytes}`;
    throw logStoreCorrupt({ index: null, reason });
  }
  const all = decodeFrames(bytes, label.salt, after).flatMap(({ sequence, operations }, at) => {
    if (sequence === after + 1 + at) return operations;
    const reason = `${path} holds batch ${sequence}, but batch ${after + 1 + at} is missing`;
    throw logStoreCorrupt({ index: null, reason });
  });
  if (all.length > 0) await engine.batch(all, { sync: true });
}

export function removeJournal(directory: string): Promise<void> {
  return rm(join(directory, fileName), { force: true });
}

function decodeLabel(bytes: Uint8Array): JournalLabel | null {
  return unframe(bytes, frameKind.journal, (body) => ({ bytes: body.u32(), salt: body.u32() }));
}

/** Returns the intact frames whose batch is newer than `after`, oldest first. */
function decodeFrames(journal: Buffer, salt: number, after: number): Frame[] {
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
  for (let at = headerBytes; at < frame.length;) {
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
