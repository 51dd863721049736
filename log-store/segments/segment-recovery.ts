import { syncFile } from '../../base/durable-files.ts';
import { codeOf } from '../../base/errors.ts';
import type { Entry } from '../../raft/core/entry.ts';
import { logIndex } from '../../raft/core/types.ts';
import { type Engine, readValue } from '../engine.ts';
import { logStoreCorrupt } from '../errors.ts';
import { checkpointKey, segmentKey } from '../keys.ts';
import type { StoredState } from '../meta-codec.ts';
import { decodeRecord, previousChecksumAt, recordLengthAt } from '../record-codec.ts';
import { batchHeaderLength, decodeBatchHeader, findBatchHeaders } from './batch-codec.ts';
import type { BrokenBatch } from './batch-repair.ts';
import { decodeCheckpoint, decodeSegment } from './checkpoint-codec.ts';
import { type DurableBatch, SegmentContents } from './segment-contents.ts';
import { type SegmentFiles, tooShort } from './segment-files.ts';
import type { Segment } from './segment-index.ts';

export interface Recovered {
  readonly contents: SegmentContents;
  /** The numbers of the segments whose index LevelDB has under a key of its own: `[from, to)`. */
  readonly stored: { readonly from: number; readonly to: number };
}

export interface RecoveryOptions {
  /** Throws if batches that were reported durable are missing. */
  readonly checkState: (state: StoredState) => void;
  /** Returns whether the batch is whole again. */
  readonly repair: (batch: BrokenBatch) => Promise<boolean>;
}

interface SegmentReplay {
  readonly contents: SegmentContents;
  /** The batch at which the replay has stopped, if its header is intact. */
  broken: BrokenBatch | null;
}

/**
 * Loads the checkpoint, and replays the batches after it. An incomplete last batch is left out,
 * unless `checkState` shows that it was durable. Only a repair changes anything on disk.
 */
export async function recoverSegments(
  engine: Engine,
  files: SegmentFiles,
  { checkState, repair }: RecoveryOptions,
): Promise<Recovered> {
  for (let repairedSequence = 0; ;) {
    const { contents, stored } = await loadCheckpoint(engine, files);
    const replay: SegmentReplay = { contents, broken: null };
    try {
      const numbers = (await files.numbers()).filter((number) => number >= stored.to);
      for (const number of numbers) await replaySegment(replay, files, number);
      checkState(contents.state);
      return { contents, stored };
    } catch (thrown) {
      const broken = codeOf(thrown) === 'LOG_STORE_CORRUPT' ? replay.broken : null;
      if (broken === null || broken.header.state.sequence <= repairedSequence) throw thrown;
      if (!(await repair(broken))) throw thrown;
      repairedSequence = broken.header.state.sequence;
    }
  }
}

async function loadCheckpoint(engine: Engine, files: SegmentFiles): Promise<Recovered> {
  const checkpoint = await readValue(engine, checkpointKey, {
    decode: decodeCheckpoint,
    name: 'its checkpoint',
  });
  const stored = { from: checkpoint.firstSegment, to: checkpoint.active.number };
  const numbers = Array.from({ length: stored.to - stored.from }, (_, at) => stored.from + at);
  const contents = new SegmentContents(
    checkpoint,
    await Promise.all(numbers.map((number) => readIndex(engine, number))),
  );
  await Promise.all(contents.index.segments.map((segment) => checkSize(files, segment)));
  return { contents, stored };
}

function readIndex(engine: Engine, number: number): Promise<Segment> {
  const name = `the index of segment ${number}`;
  return readValue(engine, segmentKey(number), { decode: decodeSegment, name });
}

/** A segment without a batch may not have a file yet. */
async function checkSize(files: SegmentFiles, { number, bytes: expected }: Segment): Promise<void> {
  const bytes = expected === 0 ? 0 : await files.sizeOf(number);
  if (bytes < expected) throw tooShort(files.pathOf(number), { bytes, expected });
}

async function replaySegment(
  replay: SegmentReplay,
  files: SegmentFiles,
  number: number,
): Promise<void> {
  const { contents } = replay;
  const { index } = contents;
  const start = number === index.active.number ? index.active.bytes : 0;
  const bytes = await files.read(number, start, await files.sizeOf(number));
  let offset = 0;
  while (number <= index.active.number + 1) {
    const batch = nextBatch(contents, bytes, offset);
    if (batch === null) break;
    if (number > index.active.number) index.beginSegment();
    contents.apply(batch);
    offset = index.active.bytes - start;
  }
  const next = contents.state.sequence + 1;
  // The previous segment may end with a torn batch whose number was used again in this one.
  const isAfterBroken = decodeBatchHeader(bytes, 0, contents.salt)?.state.sequence === next + 1;
  if (!isAfterBroken)
    replay.broken = brokenBatch(contents, bytes.subarray(offset), number, start + offset);
  // A batch is begun only when the one before it is durable, so a gap is damage.
  for (const { state } of findBatchHeaders(bytes.subarray(offset), contents.salt)) {
    if (state.sequence <= next) continue;
    const reason = `${files.pathOf(number)} holds batch ${state.sequence}, but batch ${next} is missing or damaged`;
    throw logStoreCorrupt({ index: null, reason });
  }
  // A killed process may have left its last batch in the page cache only.
  if (offset > 0) await syncFile(files.pathOf(number));
}

/** Null unless `bytes`, at `position` in a segment, begin with the next batch's header. */
function brokenBatch(
  { salt, state }: SegmentContents,
  bytes: Buffer,
  segment: number,
  position: number,
): BrokenBatch | null {
  const header = decodeBatchHeader(bytes, 0, salt);
  if (header?.state.sequence !== state.sequence + 1) return null;
  const headerBytes = batchHeaderLength(bytes, 0) ?? 0;
  const isAppend = header.state.lastIndex - header.entryCount === state.lastIndex;
  const previousChecksum = isAppend ? state.lastChecksum : previousChecksumAt(bytes, headerBytes);
  return { header, segment, start: position + headerBytes, previousChecksum };
}

/** Null unless the next batch of the log begins at `offset`, and is complete. */
function nextBatch(contents: SegmentContents, bytes: Buffer, offset: number): DurableBatch | null {
  const header = decodeBatchHeader(bytes, offset, contents.salt);
  if (header?.state.sequence !== contents.state.sequence + 1) return null;
  const { entryCount, state } = header;
  const headerBytes = batchHeaderLength(bytes, offset) ?? 0;
  const entries: Entry[] = [];
  let checksum: number | null = null;
  for (let at = offset + headerBytes; entries.length < entryCount;) {
    const stored = bytes.subarray(at, at + recordLengthAt(bytes, at));
    const result = decodeRecord(
      stored,
      logIndex(state.lastIndex - entryCount + 1 + entries.length),
    );
    if (result.kind === 'damaged') return null;
    if (checksum !== null && result.record.previousChecksum !== checksum) return null;
    entries.push(result.record.entry);
    checksum = result.record.checksum;
    at += stored.length;
  }
  return checksum === null || checksum === state.lastChecksum
    ? { header, headerBytes, entries }
    : null;
}
