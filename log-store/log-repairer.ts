import type { Clock } from '../base/clock.ts';
import { codeOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { Entry } from '../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../raft/core/types.ts';
import type { ReadRange } from './accepted-log.ts';
import { DamagedEntryError, LogStoreErrorCode } from './errors.ts';
import type { LogOutline } from './log-outline.ts';
import {
  findAtPeers,
  type PeerLogs,
  type PeerMiss,
  peerRetryMs,
  peerWaitMsMax,
} from './peer-logs.ts';

/** When a read has waited this long, members that do not answer are no longer counted on. */
const silentPeerMs = peerWaitMsMax / 6;
const chunkBytesMax = 256 * 1024;

/** A log whose entries can be written again. */
export interface RepairableLog {
  readonly outline: Pick<LogOutline, 'firstIndex' | 'lastIndex' | 'termAt'>;
  /** Like `LogStore.read`, but damage does not end the store. */
  peek(range: ReadRange): Promise<readonly Entry[]>;
  /** Durably replaces a damaged entry that follows an intact one. False if it does not fit. */
  restore(entry: Entry): Promise<boolean>;
}

export interface LogRepairerOptions {
  readonly log: RepairableLog;
  readonly peers: PeerLogs;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Aborted when the store closes. */
  readonly signal: AbortSignal;
}

/**
 * Replaces damaged entries with their copies from other members. Entries with the same index and
 * term are identical, and the terms are stored apart from the entries. So a repair changes nothing
 * that Raft can see, and a node may vote while it waits for one.
 */
export class LogRepairer {
  readonly #options: LogRepairerOptions;
  /** The newest entry that could not be repaired, and the newest that no member will supply. */
  #damagedIndex = 0;
  #lostIndex = 0;
  #repairs: Promise<unknown> = Promise.resolve();

  constructor(options: LogRepairerOptions) {
    this.#options = options;
  }

  get hasDamage(): boolean {
    return this.#holds(this.#damagedIndex);
  }

  /** The newest damaged entry that only a compaction can remove; null if there is none. */
  get lostIndex(): LogIndex | null {
    return this.#holds(this.#lostIndex) ? logIndex(this.#lostIndex) : null;
  }

  isRepairable(thrown: unknown): thrown is DamagedEntryError {
    return thrown instanceof DamagedEntryError;
  }

  /** Returns an entry for another member's repair; null if there is no intact copy here. */
  async lend(index: LogIndex): Promise<Entry | null> {
    const found = await this.#inspect(index);
    return typeof found === 'string' ? null : found;
  }

  /** Reads as `LogStore.read` does, and repairs the damage that it meets. */
  read(range: ReadRange): Promise<readonly Entry[]> {
    const { log } = this.#options;
    return log.peek(range).catch((thrown: unknown) => {
      if (!this.isRepairable(thrown)) throw thrown;
      return this.repairing(async () => {
        // The range may have been truncated meanwhile.
        const last = logIndex(Math.min(range.last, log.outline.lastIndex));
        return last < range.first ? [] : await log.peek({ ...range, last });
      });
    });
  }

  /** Repeats `read` until it meets no damage. Rejects if an entry stays damaged for too long. */
  async repairing<Result>(read: () => Promise<Result>): Promise<Result> {
    const { clock, signal } = this.#options;
    let wait = { index: 0, sinceMs: 0 };
    for (;;) {
      try {
        return await read();
      } catch (thrown) {
        if (!this.isRepairable(thrown)) throw thrown;
        const { index } = thrown;
        if (index === wait.index) await clock.delay(peerRetryMs, { signal }).catch(() => undefined);
        else wait = { index, sinceMs: clock.monotonicMs() };
        const waitedMs = clock.monotonicMs() - wait.sinceMs;
        await this.repair(index, { isUrgent: waitedMs >= silentPeerMs });
        if (waitedMs > peerWaitMsMax) return await read();
      }
    }
  }

  /** Repairs these committed entries as a read would. But a failure does not end the store. */
  async isReadable(first: LogIndex, last: LogIndex): Promise<boolean> {
    try {
      for (let next = first; next <= last;) {
        const entries = await this.read({ first: next, last, bytesMax: chunkBytesMax });
        next = logIndex(next + entries.length);
      }
      return true;
    } catch (thrown) {
      if (this.isRepairable(thrown)) return false;
      throw thrown;
    }
  }

  /** Tries once to repair the run of damaged entries around `index`, and returns its last index. */
  repair(index: LogIndex, { isUrgent = false } = {}): Promise<LogIndex> {
    const repaired = this.#repairs.then(() => this.#repairRun(index, isUrgent));
    this.#repairs = repaired.catch(() => undefined);
    return repaired;
  }

  /** Call this when the entries from `index` on are truncated. */
  forgetFrom(index: LogIndex): void {
    if (this.#damagedIndex >= index) this.#damagedIndex = 0;
    if (this.#lostIndex >= index) this.#lostIndex = 0;
  }

  async #repairRun(index: LogIndex, isUrgent: boolean): Promise<LogIndex> {
    if ((await this.#inspect(index)) !== 'damaged') return index;
    const [first, last] = [await this.#endOfRun(index, -1), await this.#endOfRun(index, 1)];
    for (let next = first; next <= last; next = logIndex(next + 1)) {
      const miss = await this.#restore(next);
      if (miss === null) continue;
      // A truncation or a compaction may have removed the damage meanwhile.
      if ((await this.#inspect(last)) === 'damaged')
        this.#recordDamage(next, last, isUrgent || miss === 'lacking');
      return last;
    }
    if (this.#damagedIndex === last) this.#damagedIndex = 0;
    if (this.#lostIndex === last) this.#lostIndex = 0;
    this.#options.logger.warn('log-entries-repaired', { first, last });
    return last;
  }

  #recordDamage(first: LogIndex, last: LogIndex, isLost: boolean): void {
    if (last > this.#damagedIndex)
      this.#options.logger.warn('log-entries-damaged', { first, last });
    this.#damagedIndex = Math.max(this.#damagedIndex, last);
    if (isLost) this.#lostIndex = Math.max(this.#lostIndex, last);
  }

  async #endOfRun(index: LogIndex, step: 1 | -1): Promise<LogIndex> {
    let end = index;
    while ((await this.#inspect(logIndex(end + step))) === 'damaged') end = logIndex(end + step);
    return end;
  }

  /** Returns null if the entry is intact again. */
  async #restore(index: LogIndex): Promise<PeerMiss | null> {
    const { log, peers } = this.#options;
    const found = await findAtPeers<Entry>(peers, async (peer) => {
      const entry = await peer(index);
      if (typeof entry === 'string') return entry;
      return this.#holds(index) && entry.term === log.outline.termAt(index) ? entry : 'lacking';
    });
    if (!this.#holds(index)) return 'unknown';
    if (typeof found === 'string') return found;
    try {
      return (await log.restore(found)) ? null : 'unknown';
    } catch (thrown) {
      if (codeOf(thrown) === LogStoreErrorCode.compacted) return 'unknown';
      throw thrown;
    }
  }

  async #inspect(index: LogIndex): Promise<Entry | 'damaged' | 'absent'> {
    if (!this.#holds(index)) return 'absent';
    try {
      const [entry] = await this.#options.log.peek({ first: index, last: index, bytesMax: 1 });
      return entry ?? 'absent';
    } catch (thrown) {
      if (codeOf(thrown) === LogStoreErrorCode.compacted) return 'absent';
      if (this.isRepairable(thrown)) return 'damaged';
      throw thrown;
    }
  }

  #holds(index: number): boolean {
    const { firstIndex, lastIndex } = this.#options.log.outline;
    return firstIndex <= index && index <= lastIndex;
  }
}
