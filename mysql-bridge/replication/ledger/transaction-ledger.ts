import { assert } from '../../../base/assert.ts';
import { after } from '../../../base/clock.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Entry } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { CommittedMark } from './committed-marks.ts';
import { LedgerError } from './errors.ts';
import { probeFinalFragment } from './final-fragment.ts';
import type { Gaps, MissingTransaction } from './ledger.ts';
import { writeCheckpoint } from './ledger-checkpoint.ts';
import type { LedgerLimits, LedgerPace, TransactionLedgerOptions } from './ledger-options.ts';
import { installedRecord, markOf, markUpTo, purgedMark, startingRecord } from './ledger-start.ts';
import { type LedgerRecord, LedgerState } from './ledger-state.ts';
import { findGaps } from './log-gaps.ts';
import { type ReadableLog, readLog } from './log-reader.ts';
import { type LoggedTransaction, TransactionScan } from './transaction-scan.ts';

export const defaultLedgerLimits: LedgerLimits = {
  checkpointEntries: 20_000,
  checkpointBytes: 64 * 1024 * 1024,
  markEntries: 4_096,
  markBytes: 64 * 1024 * 1024,
  marksMax: 2_048,
};

/**
 * The most that batching delays a commit on its way to a replica; see `LedgerPace`. A longer pause
 * saves CPU time with few sessions, but makes reads staler.
 */
export const ledgerPauseMs = 30;

/**
 * Indexes the transactions of the committed Raft log. It knows which GTIDs are committed, and which
 * log index a given `gtid_executed` corresponds to. It follows `commitIndex`, reads each committed
 * entry once, and never reads an uncommitted one.
 */
export class TransactionLedger {
  readonly #raft: ReadableLog;
  readonly #logger: Logger;
  readonly #limits: LedgerLimits;
  readonly #options: TransactionLedgerOptions;
  readonly #pace: LedgerPace | null;
  #state: LedgerState;
  /** The transactions that are compacted, or about to be. */
  #purged: CommittedMark;
  readonly #listeners = new Set<(ledgerIndex: LogIndex) => void>();
  readonly #entryListeners = new Set<(entries: readonly Entry[]) => void>();
  readonly #waiting = new Set<{
    readonly index: LogIndex;
    readonly reached: PromiseWithResolvers<void>;
  }>();
  readonly #unsubscribe: () => void;
  /** The last result of `indexOfApplied`. The next one is usually just after it. */
  #lastApplied: CommittedMark | null = null;
  /**
   * Caches where the last scan ended, and which transaction was missing there. The same lookup is
   * repeated while that transaction is being applied, and must not read hundreds of MiB from disk
   * each time.
   */
  #lastMissing: { readonly mark: CommittedMark; readonly gtid: Gtid } | null = null;
  #checkpointIndex: LogIndex;
  /** The value of `readBytes` at the last checkpoint. */
  #checkpointBytes = 0;
  #following: Promise<void> | null = null;
  /** Cancels the pause in which commits are batched; null outside of a pause. */
  #endPause: (() => void) | null = null;
  #checkpointing: Promise<void> = Promise.resolve();
  #stopped: LedgerError | null = null;

  /**
   * Reads the checkpoint, checks it against the log, and begins to follow. Entries above the
   * checkpoint are read as they are known to be committed, so ask `caughtUpTo` before anything that
   * must be complete. Rejects MYSQL_LEDGER_LOG_COMPACTED.
   */
  static async open(options: TransactionLedgerOptions): Promise<TransactionLedger> {
    const limits = { ...defaultLedgerLimits, ...options.limits };
    const record = await startingRecord(options, limits.marksMax);
    return new TransactionLedger(options, limits, record, await purgedMark(options, record));
  }

  private constructor(
    options: TransactionLedgerOptions,
    limits: LedgerLimits,
    record: LedgerRecord,
    purged: CommittedMark,
  ) {
    this.#raft = options.raft;
    this.#logger = options.logger;
    this.#limits = limits;
    this.#options = options;
    this.#purged = purged;
    record.marks.dropUpTo(purged.index);
    this.#pace = options.pace ?? null;
    this.#state = new LedgerState(record, limits);
    this.#checkpointIndex = record.settled.index;
    this.#unsubscribe = this.#raft.onProgress(() => this.#follow());
    this.#follow();
  }

  /**
   * The newest entry read; all up to it are committed. After a start it may be above Raft's own
   * `commitIndex`.
   */
  get ledgerIndex(): LogIndex {
    return this.#state.index;
  }

  /** The newest index between two transactions. No complete transaction comes after it. */
  get settledIndex(): LogIndex {
    return this.#state.settled.index;
  }

  /** The hash of all entries up to `ledgerIndex`. It is equal on every node at the same index. */
  get logHash(): string {
    return this.#state.logHash;
  }

  /** A copy of the committed GTID set. */
  get committed(): GtidSet {
    return this.#state.committed.clone();
  }

  /** The committed GTIDs that are no longer in the log. The returned set is never modified. */
  get purged(): GtidSet {
    return this.#purged.committed;
  }

  get lastTransaction(): LoggedTransaction | null {
    return this.#state.lastTransaction;
  }

  /** The state at `settledIndex`. Its marks keep growing, so encode it before the next `await`. */
  get record(): LedgerRecord {
    return this.#state.record;
  }

  hasTransaction(gtid: Gtid): boolean {
    return this.#state.committed.has(gtid);
  }

  /**
   * Returns the executed GTIDs that are not committed up to `ledgerIndex`. Once the ledger has
   * caught up with the server, any such GTID means that the server must be rebuilt (G5, H26).
   */
  errantOf(executed: GtidSet): GtidSet {
    return executed.subtract(this.#state.committed);
  }

  /**
   * Settles when everything up to `index` is committed and read. Rejects MYSQL_LEDGER_STOPPED, or
   * with the signal's reason.
   */
  async caughtUpTo(
    index: LogIndex,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    options.signal?.throwIfAborted();
    if (this.#stopped !== null) throw this.#stopped;
    if (this.#state.index >= index) return;
    const waiter = { index, reached: Promise.withResolvers<void>() };
    const abort = (): void => waiter.reached.reject(options.signal?.reason);
    options.signal?.addEventListener('abort', abort, { once: true });
    this.#waiting.add(waiter);
    this.#follow();
    try {
      await waiter.reached.promise;
    } finally {
      this.#waiting.delete(waiter);
      options.signal?.removeEventListener('abort', abort);
    }
  }

  /**
   * The highest index such that every transaction that begins at or below it is executed; entries
   * without a transaction count as applied, unfinished fragments at the end do not. Exact for any
   * set, fast when `executed` grows between calls. Never above Raft's `commitIndex`; 0 for a set
   * that lacks purged transactions.
   */
  async indexOfApplied(executed: GtidSet): Promise<LogIndex> {
    const mark = await this.#appliedMarkOf(executed);
    if (mark.index > (this.#lastApplied?.index ?? 0)) this.#lastApplied = mark;
    return logIndex(Math.min(mark.index, this.#raft.status.commitIndex));
  }

  /** Whether Raft has committed all transactions of this GTID set by now. */
  async hasCommitted(gtids: string): Promise<boolean> {
    await this.caughtUpTo(this.#raft.status.commitIndex);
    return this.errantOf(GtidSet.parse(gtids)).isEmpty;
  }

  /** The first transaction of the log that is missing in `executed`; null when there is none. */
  async missingIn(executed: GtidSet): Promise<MissingTransaction | null> {
    const mark = await this.#appliedMarkOf(executed);
    const missing = this.#lastMissing;
    if (missing?.mark !== mark) return null;
    return { gtid: missing.gtid, isGap: this.#hasLater(executed, mark.committed) };
  }

  /** Whether `executed` lacks a transaction of the log, and has a later one. */
  async hasGap(executed: GtidSet): Promise<boolean> {
    return this.#hasLater(executed, (await this.#appliedMarkOf(executed)).committed);
  }

  #hasLater(executed: GtidSet, applied: GtidSet): boolean {
    const later = executed.subtract(applied);
    return !later.subtract(this.errantOf(later)).isEmpty;
  }

  /**
   * What a server lacks before its newest transaction in the order of the log; see `GapSearch`.
   * `executed` must include everything that is purged.
   */
  async gapsIn(executed: GtidSet, writer: string | null): Promise<Gaps> {
    const mark = await this.#appliedMarkOf(executed);
    return await findGaps(this.#raft, {
      after: mark.index,
      last: this.#state.index,
      executed: executed.intersect(this.#state.committed).subtract(mark.committed),
      writer,
    });
  }

  /**
   * Where a stream for a replica with these transactions begins: the first entry it may not have.
   */
  async firstIndexToSend(executed: GtidSet): Promise<LogIndex> {
    const mark = await this.#appliedMarkOf(executed);
    return logIndex(mark.index + 1);
  }

  /**
   * Returns a transaction boundary shortly before this committed transaction, or 0 if it is purged.
   */
  indexBefore(gtid: Gtid): LogIndex {
    if (this.purged.has(gtid)) return logIndex(0);
    return (this.#state.marks.newestWithout(gtid) ?? this.#purged).index;
  }

  /**
   * Gives up the entries up to `last`, or up to the start of the transaction there. Returns the
   * index up to which the log may now be compacted.
   */
  async purge(last: LogIndex): Promise<LogIndex> {
    assert(last <= this.#state.index, 'only what was read is purged');
    const from = this.#state.marks.all.findLast(({ index }) => index <= last) ?? this.#purged;
    return await this.purgeTo(await markUpTo(this.#raft, from, last));
  }

  /** Like `purge`, but reads no entry. The mark must be one of this ledger. */
  async purgeTo(mark: CommittedMark): Promise<LogIndex> {
    // With a checkpoint, a start needs no snapshot. Operators delete those when a disk is full.
    this.#checkpoint();
    await this.#checkpointing;
    if (mark.index > this.#purged.index) this.#beginAt(mark);
    return this.#purged.index;
  }

  /** Calls back each time `ledgerIndex` grew. Returns the unsubscribe. */
  onAdvance(listener: (ledgerIndex: LogIndex) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Shows committed entries as the ledger reads them, so that nobody has to read them again. */
  onEntries(listener: (entries: readonly Entry[]) => void): void {
    this.#entryListeners.add(listener);
  }

  /** Stops following and writes a last checkpoint. Idempotent. */
  async close(): Promise<void> {
    this.#stop(new LedgerError('MYSQL_LEDGER_STOPPED', 'the ledger is closed'));
    await this.#following;
    this.#checkpoint();
    await this.#checkpointing;
  }

  /** The last point at which everything is executed, and that no transaction straddles. */
  async #appliedMarkOf(executed: GtidSet): Promise<CommittedMark> {
    if (this.#stopped !== null) throw this.#stopped;
    const { settled, committed } = this.#state;
    if (committed.isSubsetOf(executed)) {
      return { index: settled.index, committed: committed.clone() };
    }
    if (!this.purged.isSubsetOf(executed)) return { index: logIndex(0), committed: new GtidSet() };
    const missing = this.#lastMissing;
    if (
      missing !== null &&
      missing.mark.index >= this.#purged.index &&
      !executed.has(missing.gtid)
    ) {
      if (missing.mark.committed.isSubsetOf(executed)) return missing.mark;
    }
    const from = this.#newestMarkWithin(executed);
    try {
      return await this.#scanForMissing(from, executed);
    } catch (thrown) {
      if (codeOf(thrown) !== 'LOG_STORE_COMPACTED') throw thrown;
      await this.caughtUpTo(logIndex(this.#raft.status.firstIndex - 1));
      if (this.#purged.index <= from.index) throw thrown;
      return await this.#appliedMarkOf(executed);
    }
  }

  #beginAt(purged: CommittedMark): void {
    this.#purged = purged;
    this.#state.marks.dropUpTo(purged.index);
  }

  /** Whether another node's snapshot has replaced entries that the ledger has not read. */
  get #isOvertaken(): boolean {
    return this.#raft.status.firstIndex > this.#state.index + 1;
  }

  #skipToSnapshot(): void {
    const record = installedRecord(this.#options, this.#limits.marksMax);
    this.#state = new LedgerState(record, this.#limits);
    this.#beginAt(markOf(record));
    this.#checkpoint();
    this.#advanced();
  }

  #newestMarkWithin(executed: GtidSet): CommittedMark {
    const marked = this.#state.marks.newestWithin(executed) ?? this.#purged;
    const recent = this.#lastApplied;
    if (recent === null || recent.index <= marked.index) return marked;
    return recent.committed.isSubsetOf(executed) ? recent : marked;
  }

  /** `executed` misses something between `from` and the ledger's index, so the scan ends there. */
  async #scanForMissing(from: CommittedMark, executed: GtidSet): Promise<CommittedMark> {
    const scan = new TransactionScan(from.index);
    const committed = from.committed.clone();
    const last = this.#state.index;
    for await (const entries of readLog(this.#raft, { first: logIndex(from.index + 1), last })) {
      for (const entry of entries) {
        const transaction = scan.take(entry) ?? (await probeFinalFragment(this.#raft, entry, last));
        if (transaction === null) continue;
        if (!executed.has(transaction.gtid)) {
          const mark = { index: logIndex(transaction.firstIndex - 1), committed };
          this.#lastMissing = { mark, gtid: transaction.gtid };
          return mark;
        }
        committed.add(transaction.gtid);
      }
    }
    // Reached only if the caller has changed `executed` meanwhile.
    return { index: logIndex((scan.openFrom ?? last + 1) - 1), committed };
  }

  #follow(): void {
    if (this.#following !== null || this.#stopped !== null) return;
    if (this.#endPause !== null && this.#waiting.size === 0) return;
    if (this.#raft.status.commitIndex <= this.#state.index) return;
    this.#pause();
    this.#following = this.#catchUp()
      .catch((error: unknown) => {
        if (codeOf(error) !== 'LOG_STORE_COMPACTED' || !this.#isOvertaken) this.#fail(error);
      })
      .finally(() => {
        this.#following = null;
        this.#follow();
      });
  }

  #pause(): void {
    if (this.#pace === null || this.#endPause !== null) return;
    const { clock, pauseMs } = this.#pace;
    this.#endPause = after(clock, pauseMs, () => {
      this.#endPause = null;
      this.#follow();
    });
  }

  async #catchUp(): Promise<void> {
    if (this.#isOvertaken) this.#skipToSnapshot();
    const range = {
      first: logIndex(this.#state.index + 1),
      last: this.#raft.status.commitIndex,
    };
    const isLong = range.last - range.first >= this.#limits.checkpointEntries;
    for await (const entries of readLog(this.#raft, range)) {
      for (const entry of entries) this.#state.take(entry);
      for (const listener of this.#entryListeners) listener(entries);
      this.#advanced();
      if (this.#stopped !== null) return;
      if (this.#isCheckpointDue) {
        this.#checkpoint();
        if (isLong) this.#logger.info('ledger-reading', { index: this.#state.index, ...range });
      }
    }
  }

  get #isCheckpointDue(): boolean {
    const { settled, readBytes } = this.#state;
    const entries = settled.index - this.#checkpointIndex;
    if (entries === 0) return false;
    const { checkpointEntries, checkpointBytes } = this.#limits;
    return entries >= checkpointEntries || readBytes - this.#checkpointBytes >= checkpointBytes;
  }

  #advanced(): void {
    const { index } = this.#state;
    for (const { index: wanted, reached } of this.#waiting) {
      if (wanted <= index) reached.resolve();
    }
    for (const listener of this.#listeners) listener(index);
  }

  #checkpoint(): void {
    const path = this.#options.checkpointPath;
    const { record } = this.#state;
    if (path === null || record.settled.index === this.#checkpointIndex) return;
    this.#checkpointIndex = record.settled.index;
    this.#checkpointBytes = this.#state.readBytes;
    this.#checkpointing = this.#checkpointing
      .then(() => writeCheckpoint(path, record, this.#options.checkpointFiles))
      // A missing checkpoint only makes the next start slower.
      .catch((error: unknown) =>
        this.#logger.warn('ledger-checkpoint-not-written', { path, reason: messageOf(error) }),
      );
  }

  #fail(error: unknown): void {
    const reason = `the log cannot be followed behind ${this.#state.index}: ${messageOf(error)}`;
    this.#stop(new LedgerError('MYSQL_LEDGER_STOPPED', reason, { cause: error }));
    endOnAssertion(error);
    this.#options.onFailure(error);
  }

  #stop(reason: LedgerError): void {
    if (this.#stopped !== null) return;
    this.#stopped = reason;
    this.#endPause?.();
    this.#unsubscribe();
    this.#listeners.clear();
    for (const { reached } of this.#waiting) reached.reject(reason);
  }
}
