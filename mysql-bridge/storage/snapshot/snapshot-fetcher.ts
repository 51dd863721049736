import { SnapshotDamagedError, SnapshotFetchError } from '../../../raft/errors.ts';
import type { SnapshotManifest } from '../../server/copy/snapshot-manifest.ts';
import { bytesOf } from '../../server/copy/snapshot-manifest.ts';
import { bytesForSnapshot, spaceFault } from './core/disk-space.ts';
import type { Donation, SnapshotCriteria } from './core/donor-choice.ts';
import { chooseDonation } from './core/donor-choice.ts';
import { transferPolls } from './core/log-holds.ts';
import type { DamagedCopy, SnapshotPeer, TransferProgress } from './core/snapshot-status.ts';
import { isSameSnapshot, labelOf } from './core/snapshot-status.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** A donor that restarts is expected back within this many polls. */
const donorWaitPolls = 6;

export type SnapshotRange = Pick<SnapshotCriteria, 'from' | 'to' | 'takenBy'>;

/** Downloads snapshots from other nodes into the store, and reports its progress. */
export class SnapshotFetcher {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  #progress: TransferProgress | null = null;
  #damaged: DamagedCopy | null = null;
  /** When data last arrived. */
  #receivedMs: number;

  constructor(parts: SnapshotParts, memory: SnapshotMemory) {
    this.#parts = parts;
    this.#memory = memory;
    this.#receivedMs = parts.clock.monotonicMs();
  }

  /** Also reported between attempts, so that other nodes keep the snapshot and the log after it. */
  get progress(): TransferProgress | null {
    const { partial } = this.#parts.storage;
    if (this.#progress?.donor) return this.#progress;
    if (partial === null) return null;
    const bytes = this.#progress?.bytes ?? 0;
    return {
      index: partial.index,
      donor: null,
      bytes,
      totalBytes: bytesOf(partial),
      bytesPerSecond: 0,
    };
  }

  get damaged(): DamagedCopy | null {
    return this.#damaged;
  }

  /** Handles reports of damaged copies: the recipient reports one until its donor withdraws it. */
  observe(peers: readonly SnapshotPeer[]): void {
    for (const { id, reported } of peers) {
      if (reported === null) continue;
      const { damaged, held } = reported.snapshots;
      if (damaged?.donor === this.#parts.raft.status.id)
        this.#memory.recordCopyState(damaged, 'damaged');
      const own = this.#damaged;
      if (own?.donor === id && !held.some((one) => isSameSnapshot(one, own))) this.#damaged = null;
    }
  }

  /**
   * Waits for an unreachable donor for about as long as starting over would take. A snapshot that
   * does not fit on the disk is passed over, because a clone may fit.
   */
  async choose(peers: readonly SnapshotPeer[], range: SnapshotRange): Promise<Donation | null> {
    const donors = peers.filter(({ id }) => id !== this.#damaged?.donor);
    const donation = chooseDonation(donors, {
      ...range,
      isTrusted: (snapshot) => this.#memory.isTrusted(snapshot),
      partial: this.#parts.storage.partial,
      waitsForDonor: this.#waitsForDonor,
    });
    if (donation === null) return null;
    return (await this.#spaceFault(donation)) === null ? donation : null;
  }

  /** Whether an unreachable member may have the rest of the partly downloaded snapshot. */
  awaitsDonor(peers: readonly SnapshotPeer[]): boolean {
    const isBegun = this.#parts.storage.partial !== null;
    return isBegun && this.#waitsForDonor && peers.some(({ reported }) => reported === null);
  }

  get #waitsForDonor(): boolean {
    const { clock, limits } = this.#parts;
    const spentMs = (1000 * (this.#progress?.bytes ?? 0)) / limits.bytesPerSecond;
    return clock.monotonicMs() - this.#receivedMs < donorWaitPolls * limits.pollMs + spentMs;
  }

  #isResumed({ snapshot }: Donation): boolean {
    const { partial } = this.#parts.storage;
    return partial !== null && isSameSnapshot(partial, snapshot);
  }

  async #spaceFault(donation: Donation): Promise<string | null> {
    const needed = bytesForSnapshot(this.#isResumed(donation) ? 0 : donation.snapshot.bytes);
    return spaceFault((await this.#parts.storage.freeBytes()).snapshots, needed);
  }

  async fetch(donation: Donation, signal: AbortSignal): Promise<SnapshotManifest> {
    const { clock, logger, storage, donors } = this.#parts;
    const { donor, snapshot } = donation;
    const { index, bytes: totalBytes } = snapshot;
    const isResumed = this.#isResumed(donation);
    const shortage = await this.#spaceFault(donation);
    if (shortage !== null) throw new SnapshotFetchError(shortage);
    const copy = await donors.openCopy(donation, signal);
    const progress = { index, donor, bytes: 0, totalBytes, bytesPerSecond: 0 };
    this.#progress = progress;
    logger.info('snapshot-fetching', { index, donor, totalBytes, isResumed });
    const fresh = { bytes: 0, sinceMs: clock.monotonicMs() };
    const onChunk = (bytes: number, isNew: boolean): void => {
      this.#receivedMs = clock.monotonicMs();
      progress.bytes = Math.min(totalBytes, progress.bytes + bytes);
      if (isNew) fresh.bytes += bytes;
      progress.bytesPerSecond = Math.round(
        (1000 * fresh.bytes) / (this.#receivedMs - fresh.sinceMs + 1),
      );
    };
    try {
      await storage.fetch(copy, { signal, onChunk });
      this.#memory.recordCopyState(snapshot, 'intact');
      logger.info('snapshot-fetched', { index, donor, newBytes: fresh.bytes });
      return copy.manifest;
    } catch (thrown) {
      if (thrown instanceof SnapshotDamagedError) {
        this.#damaged = { ...labelOf(snapshot), donor };
        await storage.dropPartial();
      }
      throw thrown;
    } finally {
      this.#progress = { ...progress, donor: null };
    }
  }

  /**
   * Whether the partial download is useless: there is a newer snapshot, or its hold has expired.
   */
  get isPartialStale(): boolean {
    const { clock, limits, storage } = this.#parts;
    if (storage.partial === null) return false;
    const isOld = clock.monotonicMs() - this.#receivedMs > transferPolls * limits.pollMs;
    return isOld || storage.partial.index <= (this.#memory.trusted.at(-1)?.index ?? 0);
  }
}
