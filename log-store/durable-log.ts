import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import type { AcceptedBatch, Done } from './accepted-log.ts';
import { removeJournal } from './earlier-formats/journal.ts';
import { readLevelRecords } from './earlier-formats/level-records.ts';
import { readLevelLog } from './earlier-formats/level-state.ts';
import { LevelWriter } from './earlier-formats/level-writer.ts';
import { Sweeper } from './earlier-formats/sweeper.ts';
import { type BatchOperation, bytesBetween, type EngineOptions } from './engine.ts';
import { entryKey, identityKey, journalKey, snapshotKey, stateKey } from './keys.ts';
import {
  encodeIdentity,
  formatVersions,
  type StoredSnapshot,
  type StoredState,
} from './meta-codec.ts';
import type { OpenedFiles } from './open-files.ts';
import { chainStart } from './record-codec.ts';
import type { RecordRange } from './record-reader.ts';
import { LogReserve } from './segments/log-reserve.ts';
import { SegmentFiles } from './segments/segment-files.ts';
import { SegmentLog, type SegmentLogOptions, type SegmentSizes } from './segments/segment-log.ts';
import { type Checksums, planRemovals, planWrite, type Removals } from './write-plan.ts';

export interface DurableLogOptions {
  readonly directory: string;
  readonly files: OpenedFiles;
  readonly engineOptions: EngineOptions;
  readonly segmentSizes: SegmentSizes;
  readonly clock: Clock;
}

/**
 * The log as it is on disk, in one of two forms. Before `startSegments`, all of it is in LevelDB.
 * Afterwards new batches go to segments, and the older entries stay in LevelDB until they are
 * compacted. So the change takes the same short time for a log of any size.
 */
export class DurableLog {
  readonly #options: DurableLogOptions;
  readonly #levelWriter: LevelWriter;
  readonly #sweeper: Sweeper;
  readonly #closing = new AbortController();
  readonly #reads = new Set<Promise<unknown>>();
  #segments: SegmentLog | null;
  #areSegmentsWanted = false;
  #state: StoredState;
  #snapshot: StoredSnapshot | null;
  #onFailure: (cause: unknown) => void = () => undefined;

  constructor(options: DurableLogOptions) {
    const { engine, identity, state, snapshot, recovered } = options.files;
    this.#options = options;
    this.#state = state;
    this.#snapshot = snapshot;
    this.#segments = recovered === null ? null : new SegmentLog(recovered, this.#segmentOptions);
    this.#levelWriter = new LevelWriter({
      ...options.engineOptions,
      engine,
      identity,
      recheckFrom: state.recheckFrom,
    });
    this.#sweeper = new Sweeper({
      engine,
      clock: options.clock,
      signal: this.#closing.signal,
      onFailure: (cause) => this.#onFailure(cause),
    });
  }

  get state(): StoredState {
    return this.#state;
  }

  /** The checksum that the first record continues. */
  get baseChecksum(): number {
    return this.#snapshot?.checksum ?? chainStart;
  }

  /** The first index of the newest part of the log, which every open checks completely. */
  get recentFrom(): LogIndex {
    const { firstIndex, lastIndex, recheckFrom } = this.#state;
    const recent = this.#segments?.contents.index.indexBefore(
      this.#options.segmentSizes.checkpointBytes,
    );
    return logIndex(Math.max(firstIndex, Math.min(recent ?? recheckFrom, lastIndex)));
  }

  /**
   * Removes what a crash has left of compacted entries. `onFailure` is called if work in the
   * background fails.
   */
  start(onFailure: (cause: unknown) => void): void {
    this.#onFailure = onFailure;
    if (this.#state.firstIndex > 1) this.#sweeper.sweepTo(this.#state.firstIndex);
    if (this.#segments === null) return;
    this.#segments.checkpoint();
    removeJournal(this.#options.directory).catch(onFailure);
  }

  startSegments(): void {
    this.#areSegmentsWanted = true;
  }

  /** Calls back when the batch is durable. One call at a time. */
  write(accepted: AcceptedBatch, checksums: Checksums, done: Done): void {
    const { truncateFrom, snapshot } = accepted.batch;
    if (truncateFrom === null && snapshot === null && this.#segments !== null)
      this.#append(accepted, { truncateFrom, snapshot, state: this.#state }, done);
    else
      this.#prepare(accepted, checksums)
        .then((removals) => this.#append(accepted, removals, done))
        .catch(done);
  }

  /** The rare steps that need the disk before a batch can be encoded. */
  async #prepare(accepted: AcceptedBatch, checksums: Checksums): Promise<Removals> {
    if (this.#areSegmentsWanted && this.#segments === null)
      this.#segments = await this.#beginSegments();
    return await planRemovals(accepted, {
      state: this.#state,
      snapshot: this.#snapshot,
      checksums,
    });
  }

  #append(accepted: AcceptedBatch, removals: Removals, done: Done): void {
    const plan = planWrite(accepted.batch, removals);
    const finish = (state: StoredState): void => {
      this.#state = state;
      if (plan.snapshot !== null) {
        this.#snapshot = plan.snapshot;
        this.#sweeper.sweepTo(plan.state.firstIndex);
      }
      done(null);
    };
    if (this.#segments === null) this.#levelWriter.write(accepted, plan).then(finish, done);
    else this.#segments.write(plan, (error) => (error === null ? finish(plan.state) : done(error)));
  }

  /** A `RecordSource`. */
  read(range: RecordRange): AsyncIterable<readonly Uint8Array[]> {
    const { engine } = this.#options.files;
    const boundary = this.segmentsFrom;
    if (this.#segments === null || range.last < boundary) return readLevelRecords(engine, range);
    if (range.first >= boundary) return this.#segments.read(range.first, range.last);
    const older = readLevelRecords(engine, { ...range, last: logIndex(boundary - 1) });
    return inTurn(older, this.#segments.read(boundary, range.last));
  }

  /** See `SegmentLog.restorerOf`. The entry must be in a segment. */
  restorerOf(index: LogIndex): (record: Uint8Array) => Promise<boolean> {
    assert(this.#segments !== null, `a segment has entry ${index}`);
    return this.#segments.restorerOf(index);
  }

  checkpoint(): void {
    if (this.#segments?.isAheadOfCheckpoint) this.#segments.checkpoint();
  }

  /** No segment is removed while this read is under way. */
  async keepFilesFor<Result>(reading: Promise<Result>): Promise<Result> {
    this.#reads.add(reading);
    try {
      return await reading;
    } finally {
      this.#reads.delete(reading);
    }
  }

  async bytesAfter(index: number): Promise<number> {
    const from = logIndex(Math.max(index + 1, this.#state.firstIndex));
    const boundary = this.segmentsFrom;
    const inSegments = this.#segments?.contents.index.bytesFrom(from) ?? 0;
    if (from >= boundary) return inSegments;
    return (
      inSegments +
      (await bytesBetween(this.#options.files.engine, entryKey(from), entryKey(boundary)))
    );
  }

  async close({ hasFailed }: { readonly hasFailed: boolean }): Promise<void> {
    this.#closing.abort();
    await this.#sweeper.idle();
    await Promise.allSettled(this.#reads);
    if (!hasFailed) this.#segments?.checkpoint();
    await this.#segments?.close();
  }

  /** Older entries are in LevelDB. A truncation can move this index back. */
  get segmentsFrom(): LogIndex {
    return this.#segments?.contents.index.firstIndex ?? logIndex(this.#state.lastIndex + 1);
  }

  get #segmentOptions(): SegmentLogOptions {
    return {
      engine: this.#options.files.engine,
      files: new SegmentFiles(this.#options.directory),
      reserve: new LogReserve(this.#options.directory),
      sizes: this.#options.segmentSizes,
      awaitReads: () => Promise.allSettled(this.#reads),
      onFailure: (cause) => this.#onFailure(cause),
    };
  }

  async #beginSegments(): Promise<SegmentLog> {
    const { engine, identity } = this.#options.files;
    const { snapshot, outline } = await readLevelLog(engine, this.#state);
    const value = encodeIdentity({ ...identity, formatVersion: formatVersions.withSegments });
    const operations: BatchOperation[] = [{ type: 'put', key: identityKey, value }];
    for (const key of [stateKey, snapshotKey, journalKey]) operations.push({ type: 'del', key });
    const log = { state: this.#state, snapshot, termRuns: outline.termRuns };
    const segments = await SegmentLog.begin(log, operations, this.#segmentOptions);
    await removeJournal(this.#options.directory);
    return segments;
  }
}

async function* inTurn<Item>(...parts: readonly AsyncIterable<Item>[]): AsyncGenerator<Item> {
  for (const part of parts) yield* part;
}
