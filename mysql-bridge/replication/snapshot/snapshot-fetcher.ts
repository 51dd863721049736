import { SnapshotDamagedError, SnapshotFetchError } from '../../../raft/errors.ts';
import { bytesForSnapshot, spaceFault } from './core/disk-space.ts';
import type { Donation, SnapshotWish } from './core/donor-choice.ts';
import { chooseDonation } from './core/donor-choice.ts';
import { transferLooks } from './core/log-holds.ts';
import type { DamagedCopy, SnapshotPeer, TransferProgress } from './core/snapshot-status.ts';
import { isSameSnapshot, labelOf } from './core/snapshot-status.ts';
import type { SnapshotMemory } from './snapshot-memory.ts';
import type { SnapshotNote } from './snapshot-note.ts';
import { bytesOf } from './snapshot-note.ts';
import type { SnapshotParts } from './snapshot-parts.ts';

/** A donor that restarts is expected back within this many polls. */
const donorWaitPolls = 6;

export type SnapshotRange = Pick<SnapshotWish, 'from' | 'to' | 'takenBy' | 'takesUnsound'>;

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
    const { begun } = this.#parts.shelf;
    if (this.#progress?.donor) return this.#progress;
    if (begun === null) return null;
    const bytes = this.#progress?.bytes ?? 0;
    return {
      index: begun.index,
      donor: null,
      bytes,
      totalBytes: bytesOf(begun),
      bytesPerSecond: 0,
    };
  }

  get damaged(): DamagedCopy | null {
    return this.#damaged;
  }

  /** Handles reports of damaged copies: the recipient reports one until its donor withdraws it. */
  hear(peers: readonly SnapshotPeer[]): void {
    for (const { id, told } of peers) {
      if (told === null) continue;
      const { damaged, held } = told.snapshots;
      if (damaged?.donor === this.#parts.raft.status.id) this.#memory.judgeCopy(damaged, 'damaged');
      const own = this.#damaged;
      if (own?.donor === id && !held.some((one) => isSameSnapshot(one, own))) this.#damaged = null;
    }
  }

  /** Waits for an unreachable donor for about as long as starting over would take. */
  choose(peers: readonly SnapshotPeer[], range: SnapshotRange): Donation | null {
    const donors = peers.filter(({ id }) => id !== this.#damaged?.donor);
    return chooseDonation(donors, {
      ...range,
      isSound: (snapshot) => this.#memory.isSound(snapshot),
      begun: this.#parts.shelf.begun,
      isPatient: this.#waitsForDonor,
    });
  }

  /** Where a clone is possible instead, a snapshot that does not fit on the disk is passed over. */
  async chooseFitting(
    peers: readonly SnapshotPeer[],
    range: SnapshotRange,
  ): Promise<Donation | null> {
    const donation = this.choose(peers, range);
    if (donation === null || !this.#memory.mayGoWithout) return donation;
    return (await this.#spaceFault(donation)) === null ? donation : null;
  }

  /** Whether an unreachable member may have the rest of the partly downloaded snapshot. */
  awaitsDonor(peers: readonly SnapshotPeer[]): boolean {
    const isBegun = this.#parts.shelf.begun !== null;
    return isBegun && this.#waitsForDonor && peers.some(({ told }) => told === null);
  }

  get #waitsForDonor(): boolean {
    const { clock, limits } = this.#parts;
    const spentMs = (1000 * (this.#progress?.bytes ?? 0)) / limits.bytesPerSecond;
    return clock.monotonicMs() - this.#receivedMs < donorWaitPolls * limits.lookMs + spentMs;
  }

  #isResumed({ snapshot }: Donation): boolean {
    const { begun } = this.#parts.shelf;
    return begun !== null && isSameSnapshot(begun, snapshot);
  }

  async #spaceFault(donation: Donation): Promise<string | null> {
    const needed = bytesForSnapshot(this.#isResumed(donation) ? 0 : donation.snapshot.bytes);
    return spaceFault((await this.#parts.shelf.freeBytes()).snapshots, needed);
  }

  /** `check` is called for each chunk, and may throw. */
  async fetch(
    donation: Donation,
    signal: AbortSignal,
    check = (): void => undefined,
  ): Promise<SnapshotNote> {
    const { clock, logger, shelf, donors } = this.#parts;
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
      check();
      this.#receivedMs = clock.monotonicMs();
      progress.bytes = Math.min(totalBytes, progress.bytes + bytes);
      if (isNew) fresh.bytes += bytes;
      progress.bytesPerSecond = Math.round(
        (1000 * fresh.bytes) / (this.#receivedMs - fresh.sinceMs + 1),
      );
    };
    try {
      await shelf.fetch(copy, { signal, onPiece: onChunk });
      this.#memory.judgeCopy(snapshot, 'intact');
      logger.info('snapshot-fetched', { index, donor, newBytes: fresh.bytes });
      return copy.note;
    } catch (thrown) {
      if (thrown instanceof SnapshotDamagedError) {
        this.#damaged = { ...labelOf(snapshot), donor };
        await shelf.dropBegun();
      }
      throw thrown;
    } finally {
      this.#progress = { ...progress, donor: null };
    }
  }

  /**
   * Whether the partial download is useless: there is a newer snapshot, or its hold has expired.
   */
  get isBegunStale(): boolean {
    const { clock, limits, shelf } = this.#parts;
    if (shelf.begun === null) return false;
    const isOld = clock.monotonicMs() - this.#receivedMs > transferLooks * limits.lookMs;
    return isOld || shelf.begun.index <= (this.#memory.sound.at(-1)?.index ?? 0);
  }
}
