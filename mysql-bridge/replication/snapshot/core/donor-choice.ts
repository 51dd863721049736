import type { SnapshotLabel, SnapshotPeer } from './snapshot-status.ts';
import { isSameSnapshot } from './snapshot-status.ts';
import { canRunOn } from './snapshot-trust.ts';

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

export interface CloneWish {
  /** The version of the recipient's MySQL. */
  readonly mysqlVersion: string;
  /** The one node whose data will do; null if any healthy server's will. */
  readonly onlyFrom: string | null;
  /** Donors whose last attempt failed. They come last. */
  readonly failed: ReadonlySet<string>;
}

/**
 * Whose running MySQL to clone. A replica is preferred, and waited for while it is busy, because a
 * clone competes with the primary's commits for its disk.
 */
export function chooseCloneDonor(
  peers: readonly SnapshotPeer[],
  { mysqlVersion, onlyFrom, failed }: CloneWish,
): { readonly donor: string } | { readonly obstacle: string } {
  const serving = peers.flatMap(({ id, told }) =>
    (told?.isReplica || told?.isPrimary) && id === (onlyFrom ?? id) ? [{ id, ...told }] : [],
  );
  if (serving.length === 0)
    return {
      obstacle: `${onlyFrom === null ? 'no other node has a' : `${onlyFrom} has no`} healthy MySQL to clone`,
    };
  const compatible = serving.filter((peer) => canClone(peer.mysqlVersion, mysqlVersion));
  if (compatible.length === 0)
    return { obstacle: `no healthy node has a MySQL that MySQL ${mysqlVersion} can clone` };
  const untried = compatible.filter(({ id }) => !failed.has(id));
  const candidates = untried.length > 0 ? untried : compatible;
  const replicas = candidates.filter(({ isReplica }) => isReplica);
  const best = replicas.length > 0 ? replicas : candidates;
  const idle = best.find(({ snapshots }) => !snapshots.isTaking && !snapshots.clonedBy);
  if (idle !== undefined) return { donor: idle.id };
  return { obstacle: `${best.map(({ id }) => id).join(', ')} is busy with another copy` };
}

/** Before 8.0.37, MySQL clones only a server of exactly its own version. */
function canClone(donor: string, recipient: string): boolean {
  const isOlderOrSame = canRunOn({ mysqlVersion: donor }, recipient);
  const isExactOnly = canRunOn({ mysqlVersion: donor }, '8.0.36');
  return isOlderOrSame && (!isExactOnly || canRunOn({ mysqlVersion: recipient }, donor));
}
