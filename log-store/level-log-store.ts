import { once } from 'node:events';
import type { TaskName } from '../base/background-tasks.ts';
import { type Clock, SystemClock } from '../base/clock.ts';
import { messageOf, type OperationalError } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import type { Logger } from '../base/logger.ts';
import { schedule, type TaskWork } from '../base/scheduler.ts';
import type { Disk } from '../raft/core/disk.ts';
import type { Entry } from '../raft/core/entry.ts';
import type { LogIndex, NodeId } from '../raft/core/types.ts';
import type { LogBatch, LogStore, LogStoreState } from '../raft/log-store.ts';
import {
  type AcceptedBatch,
  AcceptedLog,
  type Done,
  payloadBytesOf,
  type ReadRange,
} from './accepted-log.ts';
import { DurableLog } from './durable-log.ts';
import { defaultEngineOptions, type EngineOptions } from './engine.ts';
import { writeFailure } from './errors.ts';
import { LogRepairer } from './log-repairer.ts';
import { migrateLog } from './migration/migrate-log.ts';
import { checkEntries, checkLast, readMemberships } from './open-check.ts';
import { type OpenedFiles, openFiles } from './open-files.ts';
import type { PeerLogs } from './peer-logs.ts';
import type { DecodedRecord } from './record-codec.ts';
import { RecordReader } from './record-reader.ts';
import { restoreRecord } from './restore-record.ts';
import { keepScrubbing, type Pace, scrubRecords } from './scrub.ts';
import { LogReserve } from './segments/log-reserve.ts';
import { defaultSegmentSizes, type SegmentSizes } from './segments/segment-log.ts';
import type { Recovered } from './segments/segment-recovery.ts';

export interface LevelLogStoreOptions extends Partial<EngineOptions> {
  readonly segmentSizes?: SegmentSizes;
  /** Whether the store keeps a `LogReserve` filled. Tools that open a log briefly need none. */
  readonly keepsReserve?: boolean;
  /** With them, the store keeps checking its entries, and repairs damaged ones. */
  readonly peers?: PeerLogs;
  /** The store's own directory. It is created if it is missing. */
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly logger: Logger;
  readonly clock?: Clock;
  /** Called with the payload bytes of each batch, before it is written. */
  readonly onWrite?: (payloadBytes: number) => void;
  /**
   * Called once if the store ends other than by a failed write: a read or the background check met
   * damage beyond repair, or a write in the background failed. Every later call is refused for the
   * same reason.
   */
  readonly onFailure?: (cause: OperationalError) => void;
}

/**
 * Opens the log of one node, or makes an empty one. A log of an earlier format is migrated first.
 * Rejects with a `FatalError`: DATA_IN_USE, DATA_FOREIGN, DATA_NOT_WRITABLE, DISK_FULL,
 * LOG_STORE_CORRUPT, LOG_STORE_FAILED. `DESIGN.md` says what is checked when.
 */
export async function openLevelLogStore(options: LevelLogStoreOptions): Promise<LevelLogStore> {
  const clock = options.clock ?? new SystemClock();
  const startedMs = clock.monotonicMs();
  const engineOptions: EngineOptions = {
    blockBytes: options.blockBytes ?? defaultEngineOptions.blockBytes,
    writeBufferBytes: options.writeBufferBytes ?? defaultEngineOptions.writeBufferBytes,
  };
  const { peers, logger, segmentSizes = defaultSegmentSizes } = options;
  const repair = peers && { peers, clock, logger };
  const files = await openFiles({ ...options, engineOptions, repair }, async (locked) => {
    const log = await migrateLog(locked, { clock, logger, segmentSizes });
    return { log, state: log.contents.state };
  });
  try {
    const store = await LevelLogStore.open({ ...options, files, clock, segmentSizes });
    logger.info('log-store-opened', {
      firstIndex: store.opened.firstIndex,
      lastIndex: store.opened.lastIndex,
      term: store.opened.hardState.term,
      checkedFrom: store.checkedFrom,
      tookMs: Math.round(clock.monotonicMs() - startedMs),
    });
    return store;
  } catch (thrown) {
    await Promise.allSettled([files.marker.close(), files.engine.close()]);
    throw thrown;
  }
}

interface LevelLogStoreParts extends LevelLogStoreOptions {
  readonly files: OpenedFiles<Recovered>;
  readonly segmentSizes: SegmentSizes;
  readonly clock: Clock;
}

/** The durable log: entries in segment files, and all else in LevelDB. */
export class LevelLogStore implements LogStore {
  /** Undefined without `peers`. */
  readonly repairer: LogRepairer | undefined;
  /** The identity of this log's storage, which Raft reports to its peers. */
  readonly disk: Disk;
  /** The entries from here on were checked at open. The background check reads the others. */
  readonly checkedFrom: LogIndex;
  readonly #parts: LevelLogStoreParts;
  readonly #log: AcceptedLog;
  readonly #durable: DurableLog;
  readonly #reader: RecordReader;
  readonly #closing = new AbortController();
  #opened: LogStoreState;
  readonly #background: Promise<void>[] = [];
  /** Whether a batch was written since the background check last asked. */
  #wasWritten = false;
  #closed: Promise<void> | null = null;

  /** Checks the entries of open files, and then starts the work in the background. */
  static async open(parts: LevelLogStoreParts): Promise<LevelLogStore> {
    const store = new LevelLogStore(parts);
    store.#start(await store.#check());
    return store;
  }

  private constructor(parts: LevelLogStoreParts) {
    const { files, peers, segmentSizes } = parts;
    const onFailure = (cause: unknown): void => this.#end(writeFailure(cause));
    const { contents } = files.log;
    const { hardState } = contents.state;
    this.#parts = parts;
    this.#durable = new DurableLog({ ...parts, onFailure });
    this.#opened = { hardState, ...contents.outline.state(), membershipEntries: [] };
    this.disk = files.disk;
    this.checkedFrom = contents.recentFrom(segmentSizes.checkpointBytes);
    this.#log = new AcceptedLog(this.#opened, (accepted, done) => this.#carryOut(accepted, done));
    const { segments } = this.#durable;
    this.#reader = new RecordReader(
      ({ first, last }) => segments.read(first, last),
      this.#log.outline,
    );
    const log = {
      outline: this.#log.outline,
      peek: (range: ReadRange) => this.#peek(range),
      restore: (entry: Entry) => this.#restore(entry),
    };
    this.repairer =
      peers && new LogRepairer({ ...parts, log, peers, signal: this.#closing.signal });
  }

  get opened(): LogStoreState {
    return this.#opened;
  }

  write(batch: LogBatch): Promise<void> {
    return this.#log.write(batch);
  }

  async read(range: ReadRange): Promise<readonly Entry[]> {
    try {
      return await (this.repairer?.read(range) ?? this.#peek(range));
    } catch (thrown) {
      // A node whose log is damaged must not go on voting with it (HAZARDS H25).
      if (thrown instanceof FatalError) this.#end(thrown);
      throw thrown;
    }
  }

  /** The approximate size on disk of the entries after `index`. */
  bytesAfter(index: number): Promise<number> {
    return Promise.resolve(this.#durable.bytesAfter(index));
  }

  /** Waits until each accepted batch is durable or has failed, and unlocks the directory. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #carryOut(accepted: AcceptedBatch, done: Done): void {
    const { batch } = accepted;
    this.#parts.onWrite?.(payloadBytesOf(batch));
    this.#durable.write(accepted, this.#reader, (error) => {
      if (error !== null) return done(error);
      if (batch.truncateFrom !== null) this.repairer?.forgetFrom(batch.truncateFrom);
      this.#wasWritten = true;
      const { sequence, hardState, lastIndex } = this.#durable.state;
      this.#parts.files.marker.write({ sequence, term: hardState.term, lastIndex }, done);
    });
  }

  #readRecords(range: ReadRange & { readonly countMin: number }): Promise<DecodedRecord[]> {
    return this.#log.read(range, (last) =>
      last < range.first ? [] : this.#durable.keepFilesFor(this.#reader.range({ ...range, last })),
    );
  }

  async #peek(range: ReadRange): Promise<readonly Entry[]> {
    const records = await this.#readRecords({ ...range, countMin: 1 });
    return records.map(({ entry }) => entry);
  }

  async #restore(entry: Entry): Promise<boolean> {
    const { index, term } = entry;
    try {
      return await this.#log.read({ first: index, last: index, bytesMax: 1 }, (last) => {
        // The entry may have been truncated while this call waited.
        if (last < index || this.#log.outline.termAt(index) !== term) return false;
        return this.#durable.keepFilesFor(restoreRecord(entry, this.#durable, this.#reader));
      });
    } catch (thrown) {
      throw writeFailure(thrown);
    }
  }

  /**
   * Only the last entry and the configurations must be readable now. Others are repaired after the
   * open, so that members whose logs are all damaged can supply each other.
   */
  async #check(): Promise<{ readonly hasDamage: boolean }> {
    const { contents } = this.#durable.segments;
    const hasDamage = await checkEntries(this.#reader, contents, this.checkedFrom).then(
      () => false,
      (thrown: unknown) => this.repairer?.isRepairable(thrown) || Promise.reject(thrown),
    );
    const read = async (): Promise<readonly Entry[]> => {
      await checkLast(this.#reader, contents.state);
      return await readMemberships(this.#reader, contents.state);
    };
    const membershipEntries = await (this.repairer?.repairing(read) ?? read());
    this.#opened = { ...this.#opened, membershipEntries };
    return { hasDamage };
  }

  #start({ hasDamage }: { readonly hasDamage: boolean }): void {
    const { clock, files, keepsReserve } = this.#parts;
    const { segments } = this.#durable;
    files.marker.keepSynced(clock, (cause) => this.#end(writeFailure(cause)));
    // This also removes the segments that a crash has left after a compaction.
    segments.checkpoint();
    this.#background.push(this.#scrub(hasDamage));
    if (keepsReserve) this.#keepReserve();
    if (this.repairer === undefined) return;
    const run = async (): Promise<void> => {
      // A disk that hangs must not block one more thread of the pool.
      await this.#log.written();
      if (this.#log.refusal === null && segments.isAheadOfCheckpoint) segments.checkpoint();
    };
    void this.#repeat('logCheckpoint', { run });
  }

  async #scrub(hasRecentDamage: boolean): Promise<void> {
    const { clock, logger } = this.#parts;
    const { opened, checkedFrom, repairer } = this;
    const startedMs = clock.monotonicMs();
    const pace = { clock, signal: this.#closing.signal, wasWritten: () => this.#takeWasWritten() };
    try {
      if (hasRecentDamage) await this.#scrubRange(checkedFrom, opened.lastIndex, pace);
      await this.#scrubRange(opened.firstIndex, checkedFrom, pace);
      const tookMs = Math.round(clock.monotonicMs() - startedMs);
      logger.info('log-store-checked', { upTo: checkedFrom, tookMs });
      if (repairer === undefined) return;
      await keepScrubbing(pace, repairer, async () => {
        const first = this.#durable.state.firstIndex;
        await this.#scrubRange(first, this.#log.outline.lastIndex, pace);
        return await this.bytesAfter(first);
      });
    } catch (thrown) {
      if (this.#closing.signal.aborted) return;
      this.#end(writeFailure(thrown));
    }
  }

  #scrubRange(first: LogIndex, last: LogIndex, pace: Pace): Promise<void> {
    return scrubRecords({
      ...pace,
      first,
      last,
      repairer: this.repairer,
      firstHeld: () => this.#log.outline.firstIndex,
      lastHeld: () => this.#log.outline.lastIndex,
      checkChunk: async (chunk) => (await this.#readRecords({ ...chunk, countMin: 2 })).length,
    });
  }

  #keepReserve(): void {
    const { directory, logger } = this.#parts;
    const reserve = new LogReserve(directory);
    const run = (): Promise<void> =>
      reserve
        .fill(this.#closing.signal)
        .catch((thrown: unknown) =>
          logger.warn('log-reserve-not-filled', { reason: messageOf(thrown) }),
        );
    this.#background.push(this.#repeat('logReserve', { run, startsNow: true }));
  }

  /** Settles when the store closes, and a run in progress has ended. */
  async #repeat(name: TaskName, work: TaskWork): Promise<void> {
    const task = schedule(this.#parts, name, work);
    await once(this.#closing.signal, 'abort');
    await task.stop();
  }

  #takeWasWritten(): boolean {
    const was = this.#wasWritten;
    this.#wasWritten = false;
    return was;
  }

  #end(cause: OperationalError): void {
    if (this.#log.refusal !== null) return;
    const { logger, onFailure } = this.#parts;
    logger.error('log-store-failed', { code: cause.code, reason: cause.message });
    this.#log.fail(cause);
    onFailure?.(cause);
  }

  async #close(): Promise<void> {
    this.#closing.abort();
    await this.#log.close();
    await Promise.all(this.#background);
    await this.#durable.close({ hasFailed: this.#log.hasFailed });
    const { marker, engine } = this.#parts.files;
    try {
      await marker.close();
    } finally {
      await engine.close();
    }
  }
}
