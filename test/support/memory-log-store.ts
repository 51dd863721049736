import { assert } from '../../base/assert.ts';
import { codeOf, type OperationalError } from '../../base/errors.ts';
import { type AcceptedBatch, AcceptedLog, type ReadRange } from '../../log-store/accepted-log.ts';
import { logStoreCorrupt, notOpen, readFailure } from '../../log-store/errors.ts';
import { emptyOutline, LogOutline } from '../../log-store/log-outline.ts';
import { membershipIndexesMax } from '../../log-store/meta-codec.ts';
import { type Entry, EntryKind } from '../../raft/core/entry.ts';
import type { SnapshotMeta } from '../../raft/core/snapshot.ts';
import { type HardState, type LogIndex, logIndex, term } from '../../raft/core/types.ts';
import type { LogBatch, LogStore, LogStoreState } from '../../raft/log-store.ts';

/** The simulated disk of a memory store. It survives a crash of the store. */
export class MemoryLogDisk {
  hardState: HardState = { term: term(0), votedFor: null };
  snapshot: SnapshotMeta | null = null;
  firstIndex: LogIndex = logIndex(1);
  readonly entries: Entry[] = [];
  /** Indexes whose entries read as damaged, with the reason. */
  readonly damage: Map<LogIndex, string> = new Map<LogIndex, string>();

  get lastIndex(): LogIndex {
    return logIndex(this.firstIndex + this.entries.length - 1);
  }

  /** Lets reads of the entry fail as a flipped bit would. */
  damageEntry(index: LogIndex, reason: string): void {
    this.damage.set(index, reason);
  }

  /** Applies the batch atomically. */
  apply(batch: LogBatch): void {
    if (batch.hardState !== null) this.hardState = batch.hardState;
    if (batch.truncateFrom !== null) {
      this.entries.splice(Math.max(0, batch.truncateFrom - this.firstIndex));
    }
    if (batch.snapshot !== null) {
      const { index } = batch.snapshot.last;
      this.entries.splice(0, index + 1 - this.firstIndex);
      this.firstIndex = logIndex(index + 1);
      this.snapshot = batch.snapshot;
      for (const damaged of [...this.damage.keys()]) {
        if (damaged <= index) this.damage.delete(damaged);
      }
    }
    for (const entry of batch.entries) {
      assert(entry.index === this.lastIndex + 1, `entry ${entry.index} leaves a hole`);
      this.entries.push(entry);
    }
  }

  /** The state that a store reads when it opens this disk. */
  state(): LogStoreState {
    const { snapshot, firstIndex } = this;
    const lastIndex = logIndex(firstIndex - 1);
    const outline = new LogOutline({ ...emptyOutline, snapshot, firstIndex, lastIndex });
    for (const entry of this.entries) outline.append(entry);
    const membershipEntries = this.entries
      .filter(({ kind }) => kind === EntryKind.membership)
      .slice(-membershipIndexesMax);
    return { hardState: this.hardState, ...outline.state(), membershipEntries };
  }
}

/**
 * The contract of `LogStore` in memory, with the faults that tests want. It uses no timer and no
 * real I/O, so a simulation that drives it stays deterministic.
 */
export class MemoryLogStore implements LogStore {
  readonly opened: LogStoreState;
  readonly #disk: MemoryLogDisk;
  readonly #log: AcceptedLog;
  #held: PromiseWithResolvers<void> | null = null;
  #nextFailure: Error | null = null;
  #isCrashed = false;

  constructor(disk: MemoryLogDisk = new MemoryLogDisk()) {
    this.#disk = disk;
    this.opened = disk.state();
    this.#log = new AcceptedLog(this.opened, (accepted, done) => {
      this.#carryOut(accepted).then(() => done(null), done);
    });
  }

  get disk(): MemoryLogDisk {
    return this.#disk;
  }

  write(batch: LogBatch): Promise<void> {
    return this.#log.write(batch);
  }

  async read(range: ReadRange): Promise<readonly Entry[]> {
    try {
      return await this.#log.read(range, (last) => this.#collect({ ...range, last }));
    } catch (thrown) {
      if (codeOf(thrown) === 'LOG_STORE_CORRUPT') this.#log.fail(readFailure(range.first, thrown));
      throw thrown;
    }
  }

  close(): Promise<void> {
    this.releaseWrites();
    return this.#log.close();
  }

  /** Imitates a hung disk: writes stay pending, and not durable, until `releaseWrites`. */
  holdWrites(): void {
    this.#held ??= Promise.withResolvers<void>();
  }

  releaseWrites(): void {
    this.#held?.resolve();
    this.#held = null;
  }

  /** The next write fails, by default as a sync error does, and with it the store. */
  failNextWrite(cause: Error = new Error('EIO: input/output error, fdatasync')): void {
    this.#nextFailure = cause;
  }

  /** Fails the store, as when it detects damage in the background. */
  fail(cause: OperationalError): void {
    this.#log.fail(cause);
  }

  /**
   * Imitates a crash: unsynced writes are lost, and pending and later calls are rejected. A new
   * store can then open the disk.
   */
  loseUnsynced(): void {
    this.#isCrashed = true;
    this.releaseWrites();
  }

  async #carryOut({ batch }: AcceptedBatch): Promise<void> {
    if (this.#held !== null) await this.#held.promise;
    if (this.#isCrashed) throw notOpen();
    const failure = this.#nextFailure;
    this.#nextFailure = null;
    if (failure !== null) throw failure;
    this.#disk.apply(batch);
  }

  #collect(range: ReadRange): Entry[] {
    const found: Entry[] = [];
    let bytes = 0;
    const start = range.first - this.#disk.firstIndex;
    for (const entry of this.#disk.entries.slice(start, start + range.last - range.first + 1)) {
      const reason = this.#disk.damage.get(entry.index);
      if (reason !== undefined) throw logStoreCorrupt({ index: entry.index, reason });
      found.push(entry);
      bytes += entry.payload.length;
      if (bytes >= range.bytesMax) break;
    }
    return found;
  }
}
