import type { SnapshotLabel, SnapshotPeer } from './snapshot-status.ts';
import { isSameSnapshot } from './snapshot-status.ts';

/** A snapshot, and a node that can send it. */
export interface Donation {
  readonly donor: string;
  readonly snapshot: SnapshotLabel & { readonly bytes: number };
}

export interface SnapshotWish {
  /** Indexes that will do, both included. */
  readonly from: number;
  readonly to: number;
  /** The node whose server must have been copied; absent: any. */
  readonly takenBy?: string;
  readonly isSound: (snapshot: SnapshotLabel) => boolean;
  /** One that no server may begin from still lets the node follow the log, and vote. */
  readonly takesUnsound: boolean;
  /** What is here in part. */
  readonly begun: SnapshotLabel | null;
  /** Whether a member that does not answer, and may have the rest, is still waited for. */
  readonly isPatient: boolean;
}

/**
 * What to fetch from whom: the rest of what is begun, else the newest, and from a follower, since
 * the leader's disk has commits to write. Null: nothing now.
 */
export function chooseDonation(
  peers: readonly SnapshotPeer[],
  wish: SnapshotWish,
): Donation | null {
  const { from, to, isSound, begun } = wish;
  const fits = (snapshot: SnapshotLabel): boolean =>
    from <= snapshot.index &&
    snapshot.index <= to &&
    snapshot.takenBy === (wish.takenBy ?? snapshot.takenBy) &&
    (wish.takesUnsound || isSound(snapshot));
  const rank = ({ donor, snapshot }: Donation): number =>
    (isSound(snapshot) ? 0 : 2) +
    (peers.some(({ id, told }) => id === donor && told?.isLeader) ? 1 : 0);
  const offered = peers
    .flatMap(({ id, told }) =>
      (told?.snapshots.held ?? []).map((snapshot) => ({ donor: id, snapshot })),
    )
    .filter(({ snapshot }) => fits(snapshot))
    .toSorted(
      (left, right) => rank(left) - rank(right) || right.snapshot.index - left.snapshot.index,
    );
  if (begun !== null && fits(begun)) {
    const rest = offered.find(({ snapshot }) => isSameSnapshot(snapshot, begun));
    if (rest !== undefined) return rest;
    if (wish.isPatient && peers.some(({ told }) => told === null)) return null;
  }
  return offered[0] ?? null;
}
