import { promisify } from 'node:util';
import { assert } from '../../base/assert.ts';
import { totalLength } from '../../base/bytes.ts';
import type { LogIndex } from '../../raft/core/types.ts';
import type { Done } from '../accepted-log.ts';
import type { Engine } from '../engine.ts';
import { isOutOfSpace } from '../errors.ts';
import type { WritePlan } from '../write-plan.ts';
import { encodeBatchHeader } from './batch-codec.ts';
import { checkpointWrites } from './checkpoint-writes.ts';
import type { LogReserve } from './log-reserve.ts';
import type { SegmentContents } from './segment-contents.ts';
import type { SegmentFiles } from './segment-files.ts';
import type { Span } from './segment-index.ts';
import type { Recovered } from './segment-recovery.ts';
import { SegmentWriter } from './segment-writer.ts';
import { offsetToRestore, recordsOf } from './span-records.ts';

const mebibyte = 1024 * 1024;
/** LevelDB cannot go on after a failed write, so a checkpoint waits for this much free space. */
const checkpointFreeBytesMin = 4 * mebibyte;

export interface SegmentSizes {
  /**
   * A segment is full at an eighth of the log's size, within these limits. So a small log keeps
   * little space that it has compacted, and a large one has few files.
   */
  readonly segmentBytesMin: number;
  readonly segmentBytesMax: number;
  /** A checkpoint follows so many bytes of batches, which bounds what an open replays. */
  readonly checkpointBytes: number;
}

export const defaultSegmentSizes: SegmentSizes = {
  segmentBytesMin: 8 * mebibyte,
  segmentBytesMax: 128 * mebibyte,
  checkpointBytes: 16 * mebibyte,
};

export function fullSegmentBytes(sizes: SegmentSizes, logBytes: number): number {
  return Math.min(Math.max(logBytes / 8, sizes.segmentBytesMin), sizes.segmentBytesMax);
}

export interface SegmentLogOptions {
  readonly engine: Engine;
  readonly files: SegmentFiles;
  readonly reserve: LogReserve;
  readonly sizes: SegmentSizes;
  /** Settles when the reads that are under way now have ended. */
  readonly awaitReads: () => Promise<unknown>;
  /** A checkpoint in the background has failed. No other is tried (HAZARDS R17). */
  readonly onFailure: (cause: unknown) => void;
}

/** Makes batches durable in segment files, and gives LevelDB a checkpoint from time to time. */
export class SegmentLog {
  readonly contents: SegmentContents;
  readonly #options: SegmentLogOptions;
  #stored: Recovered['stored'];
  #writer: SegmentWriter | null = null;
  #fullAtBytes = 0;
  #bytesSinceCheckpoint = 0;
  #isCheckpointWaiting = false;
  #checkpoints: Promise<void> = Promise.resolve();

  constructor({ contents, stored }: Recovered, options: SegmentLogOptions) {
    this.contents = contents;
    this.#stored = stored;
    this.#options = options;
  }

  /** Calls back when the batch is durable. One call at a time. */
  write({ truncateFrom, snapshot, entries, records, state }: WritePlan, done: Done): void {
    const header = { entryCount: entries.length, truncateFrom, state, snapshot };
    const encoded = encodeBatchHeader(header, this.contents.salt);
    const buffers = [encoded];
    for (const record of records) for (const buffer of record) buffers.push(buffer);
    const finish = (): void => {
      this.contents.apply({ header, headerBytes: encoded.length, entries });
      this.#bytesSinceCheckpoint += totalLength(buffers);
      if (snapshot !== null || this.#bytesSinceCheckpoint >= this.#options.sizes.checkpointBytes)
        this.checkpoint();
      done(null);
    };
    this.#append(buffers, (error) => {
      if (error === null) finish();
      else if (isOutOfSpace(error)) this.#appendInReserve(buffers, error).then(finish, done);
      else done(error);
    });
  }

  /** The stored records of the range, unchecked. Later writes do not change what it yields. */
  read(first: LogIndex, last: LogIndex): AsyncIterable<Uint8Array[]> {
    return readSpans(this.#options.files, this.contents.index.spans(first, last), first);
  }

  /**
   * Returns a function that overwrites the present record of this entry, or returns false if the
   * new one does not fit. A truncation in between does no harm, because no space is ever reused.
   */
  restorerOf(index: LogIndex): (record: Uint8Array) => Promise<boolean> {
    const { files } = this.#options;
    const { salt, state } = this.contents;
    const [span] = this.contents.index.spans(index, index);
    assert(span !== undefined, `a span has entry ${index}`);
    const isFirst = index === span.firstIndex || index === state.firstIndex;
    return async (record) => {
      const bytes = await files.read(span.segment, span.start, span.end);
      const offset = offsetToRestore(bytes, index, { salt, isFirst });
      if (offset === null || offset + record.length > bytes.length) return false;
      await files.overwrite(span.segment, span.start + offset, record);
      return true;
    };
  }

  /** Whether an open would have to replay batches. */
  get isAheadOfCheckpoint(): boolean {
    return this.#bytesSinceCheckpoint > 0;
  }

  /** Writes a checkpoint in the background, and then removes the segments that it does not need. */
  checkpoint(): void {
    if (this.#isCheckpointWaiting) return;
    this.#isCheckpointWaiting = true;
    this.#checkpoints = this.#checkpoints.then(() => this.#writeCheckpoint());
    this.#checkpoints.catch(this.#options.onFailure);
  }

  async close(): Promise<void> {
    await this.#checkpoints.catch(() => undefined);
    await this.#writer?.close();
  }

  #append(buffers: readonly Uint8Array[], done: Done): void {
    const { index } = this.contents;
    if (this.#writer !== null && index.active.bytes < this.#fullAtBytes)
      this.#writer.write(buffers, index.active.bytes, done);
    else
      this.#replaceWriter().then((writer) => writer.write(buffers, index.active.bytes, done), done);
  }

  /**
   * Begins a segment in a file of the reserve, with a batch that found no space. The whole batch is
   * written again, so nothing relies on the write that failed (HAZARDS R17).
   */
  async #appendInReserve(buffers: readonly Uint8Array[], cause: unknown): Promise<void> {
    const { files, reserve } = this.#options;
    const { index } = this.contents;
    await this.#writer?.close();
    if (index.active.bytes > 0) {
      // A recovery must not find the batch twice.
      await files.truncate(index.active.number, index.active.bytes);
      index.beginSegment();
    }
    const path = files.pathOf(index.active.number);
    if (!(await reserve.moveTo(path))) throw cause;
    this.#writer = await SegmentWriter.open(path, { isEmpty: false });
    const write = promisify(this.#writer.write.bind(this.#writer));
    for (;;) {
      try {
        return await write(buffers, 0);
      } catch (thrown) {
        // The batch is larger than the file, or the file system does not overwrite in place.
        if (!isOutOfSpace(thrown) || !(await reserve.release())) throw thrown;
      }
    }
  }

  async #replaceWriter(): Promise<SegmentWriter> {
    await this.#writer?.close();
    const { index } = this.contents;
    const logBytes = index.bytesFrom(this.contents.state.firstIndex);
    this.#fullAtBytes = fullSegmentBytes(this.#options.sizes, logBytes);
    const isFull = this.#writer !== null || index.active.bytes >= this.#fullAtBytes;
    if (isFull) index.beginSegment();
    const { number, bytes } = index.active;
    const path = this.#options.files.pathOf(number);
    this.#writer = await SegmentWriter.open(path, { isEmpty: bytes === 0 });
    return this.#writer;
  }

  async #writeCheckpoint(): Promise<void> {
    const { engine, files, reserve, awaitReads } = this.#options;
    const hasSpace = (await reserve.freeBytes()) >= checkpointFreeBytesMin;
    const { checkpoint, index } = this.contents;
    this.#isCheckpointWaiting = false;
    this.#bytesSinceCheckpoint = 0;
    const before = this.#stored;
    const after = { from: checkpoint.firstSegment, to: checkpoint.active.number };
    // Without a checkpoint an open only replays more. But one that frees space must be tried.
    if (!hasSpace && after.from === before.from) return;
    await engine.batch(checkpointWrites(checkpoint, index.segments, before), { sync: true });
    this.#stored = after;
    await awaitReads();
    await files.removeBefore(after.from);
  }
}

export async function* readSpans(
  files: SegmentFiles,
  spans: Iterable<Span>,
  first: LogIndex,
): AsyncGenerator<Uint8Array[]> {
  for (const span of spans)
    yield recordsOf(await files.read(span.segment, span.start, span.end), span, first);
}
