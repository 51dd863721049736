import { canClone, canGiveData, takersText } from './data-versions.ts';
import type { SnapshotLabel, SnapshotPeer } from './snapshot-status.ts';
import { isSameSnapshot } from './snapshot-status.ts';

/** A snapshot, and a node that can send it. */
export interface Donation {
  readonly donor: string;
  readonly snapshot: SnapshotLabel & { readonly bytes: number };
}

export interface SnapshotCriteria {
  /** The acceptable log indexes, inclusive. */
  readonly from: number;
  readonly to: number;
  /** The node whose server must have been copied; absent: any. */
  readonly takenBy?: string;
  readonly isTrusted: (snapshot: SnapshotLabel) => boolean;
  /** The partly downloaded snapshot. */
  readonly partial: SnapshotLabel | null;
  /** Whether to wait for an unreachable member that may have the rest of that snapshot. */
  readonly waitsForDonor: boolean;
}

/**
 * Chooses a snapshot and its donor, or returns null if there is none now. It resumes a partial
 * download if it can. Otherwise it prefers a follower as the donor (the leader's disk is busy with
 * commits), then the newest.
 */
export function chooseDonation(
  peers: readonly SnapshotPeer[],
  criteria: SnapshotCriteria,
): Donation | null {
  const { from, to, isTrusted, partial } = criteria;
  const fits = (snapshot: SnapshotLabel): boolean =>
    from <= snapshot.index &&
    snapshot.index <= to &&
    snapshot.takenBy === (criteria.takenBy ?? snapshot.takenBy) &&
    isTrusted(snapshot);
  const rank = ({ donor }: Donation): number =>
    peers.some(({ id, reported }) => id === donor && reported?.isLeader) ? 1 : 0;
  const offered = peers
    .flatMap(({ id, reported }) =>
      (reported?.snapshots.held ?? []).map((snapshot) => ({ donor: id, snapshot })),
    )
    .filter(({ snapshot }) => fits(snapshot))
    .toSorted(
      (left, right) => rank(left) - rank(right) || right.snapshot.index - left.snapshot.index,
    );
  if (partial !== null && fits(partial)) {
    const rest = offered.find(({ snapshot }) => isSameSnapshot(snapshot, partial));
    if (rest !== undefined) return rest;
    if (criteria.waitsForDonor && peers.some(({ reported }) => reported === null)) return null;
  }
  return offered[0] ?? null;
}

export interface CloneCriteria {
  /** The version of the recipient's MySQL. */
  readonly mysqlVersion: string;
  /** A donor that still serves an earlier clone of this node is not busy. */
  readonly recipient?: string;
  /** The only acceptable donor; null if any healthy server is acceptable. */
  readonly onlyFrom: string | null;
  /** Donors whose last attempt failed. They come last. */
  readonly failed: ReadonlySet<string>;
}

/**
 * Chooses the node to clone. A replica is preferred, and waited for while it is busy, because a
 * clone competes with the primary's commits for its disk. But a server whose data is in doubt
 * comes after the primary, and a damaged one last. `needsSnapshot`: the two versions cannot clone.
 */
export function chooseCloneDonor(
  peers: readonly SnapshotPeer[],
  { mysqlVersion, recipient, onlyFrom, failed }: CloneCriteria,
): { readonly donor: string; readonly needsSnapshot?: true } | { readonly obstacle: string } {
  const serving = peers.flatMap(({ id, reported }) =>
    (reported?.isReplica || reported?.isPrimary) && id === (onlyFrom ?? id)
      ? [{ id, ...reported }]
      : [],
  );
  if (serving.length === 0)
    return {
      obstacle: `${onlyFrom === null ? 'no other node has a' : `${onlyFrom} has no`} healthy MySQL to clone`,
    };
  const compatible = serving.filter((peer) => canGiveData(peer.mysqlVersion, mysqlVersion));
  if (compatible.length === 0) {
    const needed = takersText(serving.map((peer) => peer.mysqlVersion));
    return {
      obstacle: `no healthy node can give its data to MySQL ${mysqlVersion}; install ${needed}`,
    };
  }
  const isCloneable = (peer: { readonly mysqlVersion: string }): boolean =>
    canClone(peer.mysqlVersion, mysqlVersion);
  const untried = preferring(compatible, ({ id }) => !failed.has(id));
  const least = Math.min(...untried.map(({ distrust }) => distrust));
  const trusted = untried.filter(({ distrust }) => distrust === least);
  const best = preferring(preferring(trusted, isCloneable), ({ isReplica }) => isReplica);
  const idle = best.find(
    ({ snapshots }) => !snapshots.isTaking && (snapshots.clonedBy ?? recipient) === recipient,
  );
  if (idle !== undefined)
    return { donor: idle.id, ...(!isCloneable(idle) && { needsSnapshot: true }) };
  return { obstacle: `${best.map(({ id }) => id).join(', ')} is busy with another copy` };
}

function preferring<Item>(
  all: readonly Item[],
  isBetter: (item: Item) => boolean,
): readonly Item[] {
  return all.some(isBetter) ? all.filter(isBetter) : all;
}
