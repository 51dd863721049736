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

/** A donor that restarts is back within so many looks. */
const patienceLooks = 6;

export type SnapshotRange = Pick<SnapshotWish, 'from' | 'to' | 'takenBy' | 'takesUnsound'>;

/** Gets snapshots of other nodes onto the shelf, and says how far it is. */
export class SnapshotFetcher {
  readonly #parts: SnapshotParts;
  readonly #memory: SnapshotMemory;
  #progress: TransferProgress | null = null;
  #damaged: DamagedCopy | null = null;
  /** When bytes came last. */
  #movedMs: number;

  constructor(parts: SnapshotParts, memory: SnapshotMemory) {
    this.#parts = parts;
    this.#memory = memory;
    this.#movedMs = parts.clock.monotonicMs();
  }

  /** Also between two attempts: the others keep the snapshot, and the log behind it. */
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

  /** Who finds a copy damaged says so, and its donor takes it out of its offer. */
  hear(peers: readonly SnapshotPeer[]): void {
    for (const { id, told } of peers) {
      if (told === null) continue;
      const { damaged, held } = told.snapshots;
      if (damaged?.donor === this.#parts.raft.status.id) this.#memory.judgeCopy(damaged, 'damaged');
      const own = this.#damaged;
      if (own?.donor === id && !held.some((one) => isSameSnapshot(one, own))) this.#damaged = null;
    }
  }

  /** A donor that is gone is waited for as long as it would take to begin again. */
  choose(peers: readonly SnapshotPeer[], range: SnapshotRange): Donation | null {
    const donors = peers.filter(({ id }) => id !== this.#damaged?.donor);
    return chooseDonation(donors, {
      ...range,
      isSound: (snapshot) => this.#memory.isSound(snapshot),
      begun: this.#parts.shelf.begun,
      isPatient: this.#isPatient,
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

  /** Whether a silent member may have the rest of the snapshot that is here in part. */
  awaitsDonor(peers: readonly SnapshotPeer[]): boolean {
    const isBegun = this.#parts.shelf.begun !== null;
    return isBegun && this.#isPatient && peers.some(({ told }) => told === null);
  }

  get #isPatient(): boolean {
    const { clock, limits } = this.#parts;
    const spentMs = (1000 * (this.#progress?.bytes ?? 0)) / limits.bytesPerSecond;
    return clock.monotonicMs() - this.#movedMs < patienceLooks * limits.lookMs + spentMs;
  }

  #isResumed({ snapshot }: Donation): boolean {
    const { begun } = this.#parts.shelf;
    return begun !== null && isSameSnapshot(begun, snapshot);
  }

  async #spaceFault(donation: Donation): Promise<string | null> {
    const needed = bytesForSnapshot(this.#isResumed(donation) ? 0 : donation.snapshot.bytes);
    return spaceFault((await this.#parts.shelf.freeBytes()).snapshots, needed);
  }

  /** `check` is called for each piece, and may throw. */
  async fetch(
    donation: Donation,
    signal: AbortSignal,
    check = (): void => undefined,
  ): Promise<SnapshotNote> {
    const { clock, logger, shelf, donors } = this.#parts;
    const { donor, snapshot } = donation;
    const { index, bytes: totalBytes } = snapshot;
    const isResumed = this.#isResumed(donation);
    const noRoom = await this.#spaceFault(donation);
    if (noRoom !== null) throw new SnapshotFetchError(noRoom);
    const copy = await donors.openCopy(donation, signal);
    const progress = { index, donor, bytes: 0, totalBytes, bytesPerSecond: 0 };
    this.#progress = progress;
    logger.info('snapshot-fetching', { index, donor, totalBytes, isResumed });
    const fresh = { bytes: 0, sinceMs: clock.monotonicMs() };
    const onPiece = (bytes: number, isNew: boolean): void => {
      check();
      this.#movedMs = clock.monotonicMs();
      progress.bytes = Math.min(totalBytes, progress.bytes + bytes);
      if (isNew) fresh.bytes += bytes;
      progress.bytesPerSecond = Math.round(
        (1000 * fresh.bytes) / (this.#movedMs - fresh.sinceMs + 1),
      );
    };
    try {
      await shelf.fetch(copy, { signal, onPiece });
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

  /** Whether what is here in part is of no use: there is a newer one, or the others gave it up. */
  get isBegunStale(): boolean {
    const { clock, limits, shelf } = this.#parts;
    if (shelf.begun === null) return false;
    const isOld = clock.monotonicMs() - this.#movedMs > transferLooks * limits.lookMs;
    return isOld || shelf.begun.index <= (this.#memory.sound.at(-1)?.index ?? 0);
  }
}
