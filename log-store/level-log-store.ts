import { type Clock, SystemClock } from '../base/clock.ts';
import { messageOf, type OperationalError } from '../base/errors.ts';
import { FatalError } from '../base/fatal.ts';
import type { Logger } from '../base/logger.ts';
import type { Disk } from '../raft/core/disk.ts';
import { type Entry, EntryKind } from '../raft/core/entry.ts';
import { isWithDisks } from '../raft/core/membership-codec.ts';
import type { LogIndex, NodeId } from '../raft/core/types.ts';
import { logIndex } from '../raft/core/types.ts';
import type { LogBatch, LogStore, LogStoreState } from '../raft/log-store.ts';
import { type AcceptedBatch, AcceptedLog, type ReadRange, truncates } from './accepted-log.ts';
import { BatchWriter } from './batch-writer.ts';
import type { DurableMarker } from './durable-marker.ts';
import { bytesBetween, defaultEngineOptions, type Engine, type EngineOptions } from './engine.ts';
import { writeFailure } from './errors.ts';
import { defaultJournalBytes, Journal } from './journal.ts';
import { entryKey, identityKey, journalKey } from './keys.ts';
import {
  encodeIdentity,
  encodeJournalLabel,
  formatVersions,
  type Identity,
  type StoredSnapshot,
  type StoredState,
} from './meta-codec.ts';
import { checkEntries, readMemberships, readOutline } from './open-check.ts';
import { openFiles } from './open-files.ts';
import { RecheckWindow } from './recheck-window.ts';
import { chainStart, type DecodedRecord } from './record-codec.ts';
import { RecordReader } from './record-reader.ts';
import { scrubRecords, scrubTables } from './scrub.ts';
import { Sweeper } from './sweeper.ts';
import { type BatchOperation, planWrite } from './write-plan.ts';

export interface LevelLogStoreOptions extends Partial<EngineOptions> {
  /** The store's own folder; made if it is missing. */
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly logger: Logger;
  readonly clock?: Clock;
  /**
   * Called once if the store ends other than by a failed write: a read or the background check met
   * damage, or a write in the background failed. Every later call is refused for the same reason.
   */
  readonly onFailure?: (cause: OperationalError) => void;
}

/**
 * Opens the log of one node, or makes an empty one. Rejects with a `FatalError`: DATA_IN_USE,
 * DATA_FOREIGN, DATA_NOT_WRITABLE, DISK_FULL, LOG_STORE_CORRUPT, LOG_STORE_FAILED. `DESIGN.md` says
 * what is checked when.
 */
export async function openLevelLogStore(options: LevelLogStoreOptions): Promise<LevelLogStore> {
  const clock = options.clock ?? new SystemClock();
  const startedMs = clock.monotonicMs();
  const engineOptions: EngineOptions = {
    blockBytes: options.blockBytes ?? defaultEngineOptions.blockBytes,
    writeBufferBytes: options.writeBufferBytes ?? defaultEngineOptions.writeBufferBytes,
  };
  const files = await openFiles({ ...options, engineOptions });
  try {
    const { engine, state, snapshot } = files;
    const outline = await readOutline(engine, state, snapshot?.meta ?? null);
    const { checkedFrom } = await checkEntries(engine, { state, snapshot }, outline);
    const membershipEntries = await readMemberships(engine, state, outline);
    const { hardState } = state;
    const opened: LogStoreState = { hardState, ...outline.state(), membershipEntries };
    options.logger.info('log-store-opened', {
      firstIndex: opened.firstIndex,
      lastIndex: opened.lastIndex,
      term: opened.hardState.term,
      checkedFrom,
      tookMs: Math.round(clock.monotonicMs() - startedMs),
    });
    const store = new LevelLogStore({ ...files, ...options, clock, opened, engineOptions });
    store.startBackgroundWork(checkedFrom);
    return store;
  } catch (thrown) {
    await Promise.allSettled([files.marker.close(), files.journal?.close(), files.engine.close()]);
    throw thrown;
  }
}

interface LevelLogStoreParts {
  readonly engine: Engine;
  readonly marker: DurableMarker;
  readonly journal: Journal | null;
  readonly directory: string;
  readonly state: StoredState;
  readonly snapshot: StoredSnapshot | null;
  readonly identity: Identity;
  readonly disk: Disk;
  readonly uncheckedTables: readonly string[];
  readonly opened: LogStoreState;
  readonly engineOptions: EngineOptions;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onFailure?: (cause: OperationalError) => void;
}

/** The durable log on LevelDB; made by `openLevelLogStore`. */
export class LevelLogStore implements LogStore {
  readonly opened: LogStoreState;
  /** What this log is on, for Raft to tell others. */
  readonly disk: Disk;
  readonly #parts: LevelLogStoreParts;
  readonly #log: AcceptedLog;
  readonly #writer: BatchWriter;
  readonly #reader: RecordReader;
  readonly #window: RecheckWindow;
  readonly #sweeper: Sweeper;
  readonly #closing = new AbortController();
  readonly #reads = new Set<Promise<unknown>>();
  #scrubbing: Promise<void> = Promise.resolve();
  #journalCreation: Promise<void> | null = null;
  /** Created, and not yet named by the engine. */
  #newJournal: Journal | null = null;
  #state: StoredState;
  #identity: Identity;
  #baseChecksum: number;
  /** Since the background check last asked. */
  #wasWritten = false;
  #closed: Promise<void> | null = null;

  constructor(parts: LevelLogStoreParts) {
    this.#parts = parts;
    this.opened = parts.opened;
    this.disk = parts.disk;
    this.#identity = parts.identity;
    this.#state = parts.state;
    this.#baseChecksum = parts.snapshot?.checksum ?? chainStart;
    this.#log = new AcceptedLog(
      parts.opened,
      (accepted) => this.#carryOut(accepted),
      (last) => (last <= this.#writer.engineLastIndex ? null : this.#flush()),
    );
    this.#writer = new BatchWriter({
      ...parts,
      lastIndex: parts.state.lastIndex,
      onFailure: (cause) => this.#end(writeFailure(cause)),
    });
    this.#reader = new RecordReader(parts.engine, this.#log.outline);
    this.#window = new RecheckWindow({
      from: parts.state.recheckFrom,
      segmentBytes: parts.engineOptions.writeBufferBytes,
    });
    this.#sweeper = new Sweeper({
      engine: parts.engine,
      clock: parts.clock,
      signal: this.#closing.signal,
      onFailure: (cause) => this.#end(writeFailure(cause)),
    });
  }

  /**
   * Begins to keep the mark synced and to read what was not read at open. Called once, by the
   * opener.
   */
  startBackgroundWork(checkedFrom: LogIndex): void {
    const { clock, marker } = this.#parts;
    marker.keepSynced(clock, (cause) => this.#end(writeFailure(cause)));
    // The node before this one may have ended between a compaction and its sweeping.
    if (this.#state.firstIndex > 1) this.#sweeper.sweepTo(this.#state.firstIndex);
    this.#scrubbing = this.#scrub(checkedFrom);
  }

  /**
   * Gives the log a journal, unless it has one. The next write raises the format, and older
   * releases then refuse the log. Never rejects: without a journal the store is only slower.
   */
  startJournal(bytes: number = defaultJournalBytes): Promise<void> {
    const { directory, journal, logger } = this.#parts;
    if (journal !== null || this.#log.refusal !== null) return Promise.resolve();
    this.#journalCreation ??= Journal.create(directory, bytes).then(
      (created) => {
        this.#newJournal = created;
      },
      (thrown: unknown) => logger.warn('journal-not-created', { reason: messageOf(thrown) }),
    );
    return this.#journalCreation;
  }

  write(batch: LogBatch): Promise<void> {
    return this.#log.write(batch);
  }

  async read(range: ReadRange): Promise<readonly Entry[]> {
    try {
      const records = await this.#readRecords({ ...range, countMin: 1 });
      return records.map(({ entry }) => entry);
    } catch (thrown) {
      // A node whose log is damaged must not go on voting with it (HAZARDS H25).
      if (thrown instanceof FatalError) this.#end(thrown);
      throw thrown;
    }
  }

  /** About what the entries behind `index` take on disk; the newest few MiB are not counted. */
  bytesBehind(index: number): Promise<number> {
    const [from, to] = [Math.max(index + 1, this.#state.firstIndex), this.#state.lastIndex + 1];
    if (from >= to) return Promise.resolve(0);
    return bytesBetween(this.#parts.engine, entryKey(logIndex(from)), entryKey(logIndex(to)));
  }

  /**
   * Settles when all that was accepted is durable, or has failed, and the folder is free for
   * another opener.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #carryOut(accepted: AcceptedBatch): Promise<void> {
    // These read records from the engine, and the sweeper acts on the engine's first index.
    const removesEntries = truncates(accepted) || accepted.batch.snapshot !== null;
    if (removesEntries) await this.#writer.flush();
    const plan = await planWrite(accepted, {
      state: this.#state,
      baseChecksum: this.#baseChecksum,
      window: this.#window,
      isJoined: this.#writer.hasWaiting,
      checksumAt: (index) => this.#reader.checksumAt(index),
    });
    const journal = this.#newJournal;
    const raising = this.#raiseFormat(accepted, journal);
    if (removesEntries || raising.length > 0) {
      await this.#writer.writeToEngine({ ...plan, operations: [...raising, ...plan.operations] });
    } else await this.#writer.write(plan);
    if (journal !== null) {
      this.#writer.useJournal(journal);
      this.#newJournal = null;
    }
    this.#wasWritten = true;
    const { firstIndex: firstIndexBefore } = this.#state;
    this.#state = plan.state;
    this.#baseChecksum = plan.baseChecksum;
    const { sequence, hardState, firstIndex, lastIndex } = plan.state;
    this.#parts.marker.write({ sequence, term: hardState.term, lastIndex });
    if (firstIndex > firstIndexBefore) this.#sweeper.sweepTo(firstIndex);
  }

  /**
   * Together with the first journal, configuration or compaction that an older program misreads.
   */
  #raiseFormat({ batch }: AcceptedBatch, journal: Journal | null): readonly BatchOperation[] {
    const { withDisks, withJournal } = formatVersions;
    if (journal !== null) {
      const value = encodeJournalLabel(journal.label);
      return [this.#setFormat(withJournal), { type: 'put', key: journalKey, value }];
    }
    if (this.#identity.formatVersion >= withDisks) return [];
    const isDue = batch.entries.some(
      ({ kind, payload }) => kind === EntryKind.membership && isWithDisks(payload),
    );
    return isDue || batch.snapshot !== null ? [this.#setFormat(withDisks)] : [];
  }

  #setFormat(formatVersion: number): BatchOperation {
    this.#identity = { ...this.#identity, formatVersion };
    return { type: 'put', key: identityKey, value: encodeIdentity(this.#identity) };
  }

  /** Brings the engine up to date. A failure ends the store. */
  #flush(): Promise<void> {
    return this.#writer.flush().catch((cause: unknown) => this.#end(writeFailure(cause)));
  }

  #readRecords(range: ReadRange & { readonly countMin: number }): Promise<DecodedRecord[]> {
    return this.#log.read(range, async (last) => {
      if (last < range.first) return [];
      const reading = this.#reader.range({ ...range, last });
      this.#reads.add(reading);
      try {
        return await reading;
      } finally {
        this.#reads.delete(reading);
      }
    });
  }

  async #scrub(checkedFrom: LogIndex): Promise<void> {
    const { clock, logger, opened, uncheckedTables } = this.#parts;
    const startedMs = clock.monotonicMs();
    const pace = { clock, signal: this.#closing.signal, wasWritten: () => this.#takeWasWritten() };
    try {
      // First, because the engine does not survive every damage that a read of records could meet.
      await scrubTables(uncheckedTables, pace);
      await scrubRecords({
        ...pace,
        first: opened.firstIndex,
        last: checkedFrom,
        firstHeld: () => this.#log.outline.firstIndex,
        lastHeld: () => this.#log.outline.lastIndex,
        checkPiece: async (piece) => (await this.#readRecords({ ...piece, countMin: 2 })).length,
      });
      const tookMs = Math.round(clock.monotonicMs() - startedMs);
      logger.info('log-store-checked', { upTo: checkedFrom, tookMs });
    } catch (thrown) {
      if (this.#closing.signal.aborted) return;
      this.#end(writeFailure(thrown));
    }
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
    await this.#journalCreation;
    if (!this.#log.hasFailed) await this.#flush();
    await this.#scrubbing;
    await this.#sweeper.idle();
    await Promise.allSettled(this.#reads);
    await Promise.allSettled([this.#writer.close(), this.#newJournal?.close()]);
    try {
      await this.#parts.marker.close();
    } finally {
      await this.#parts.engine.close();
    }
  }
}
