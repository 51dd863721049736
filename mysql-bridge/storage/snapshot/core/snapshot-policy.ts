import type { LogHold, SnapshotPeer, TimedSnapshot } from './snapshot-status.ts';

// Pure rules for when this node takes a snapshot, and which snapshots it keeps.

const backOffMsMax = 30 * 60_000;
/** With fewer servers, the loss of one would leave no peer to clone. */
const serversMin = 3;

/** Whether a node keeps standing snapshots: always at least one from which its log continues. */
export function keepsStandingSnapshots(facts: {
  /** `snapshots.everyHours` or `snapshots.kept` is set. */
  readonly isAskedFor: boolean;
  /** The members that run MySQL, this node included. */
  readonly serverCount: number;
}): boolean {
  return facts.isAskedFor || facts.serverCount < serversMin;
}

/** Returns why the server cannot be copied now, or null if it can. */
export function copyFault(facts: {
  /** The server's role. See `RoleState`. */
  readonly role: string;
  /** No replica's copy would do: there is no replica, or one is to be reseeded from the primary. */
  readonly isAlone: boolean;
  /** The server was rebuilt, and has not caught up with the log yet. */
  readonly isRebuilding: boolean;
}): string | null {
  const { role, isAlone, isRebuilding } = facts;
  // CLONE waits for commits that wait for their ack, and blocks later commits meanwhile.
  if (role === 'primary' && !isAlone)
    return 'its MySQL is the primary, and only replicas are copied';
  if (role !== 'primary' && role !== 'replica') return `its MySQL does not serve now (${role})`;
  return isRebuilding ? 'its MySQL is being rebuilt' : null;
}

/**
 * A snapshot writes as many bytes as the tables have, so large databases are copied less often.
 * Apart from one snapshot per `everyMs`, snapshots never write more than the log does.
 */
export function isSnapshotDue(since: {
  /** The size of the log after the newest snapshot. */
  readonly grownBytes: number;
  readonly ageMs: number;
  /** The poll intervals since this node's last attempt. */
  readonly idlePolls: number;
  readonly tableBytes: number;
  /** 0 disables automatic snapshots. */
  readonly everyLogBytes: number;
  readonly everyMs: number;
}): boolean {
  const { grownBytes, everyLogBytes, tableBytes } = since;
  if (everyLogBytes === 0 || grownBytes === 0) return false;
  // Back-to-back snapshots would give other nodes no turn, so they could never compact their logs.
  if (since.idlePolls < 1.5) return false;
  return grownBytes >= Math.max(everyLogBytes, tableBytes) || since.ageMs >= since.everyMs;
}

/** Whether another member waits for a snapshot that is newer than any trusted one here. */
export function isAwaited(peers: readonly SnapshotPeer[], newestIndex: number): boolean {
  return peers.some(({ reported }) => (reported?.snapshots.wantedFrom ?? 0) > newestIndex);
}

/**
 * The lowest index of a primary's snapshot that satisfies all pending reseeds; 0 if there are none.
 */
export function seedIndexOf(peers: readonly SnapshotPeer[]): number {
  return Math.max(0, ...peers.map(({ reported }) => reported?.snapshots.seedWantedFrom ?? 0));
}

/** Whether another member could take a snapshot of what the log holds now. */
export function canPeerTakeSnapshot(peers: readonly SnapshotPeer[], hasLeader: boolean): boolean {
  return (
    hasLeader &&
    peers.some(({ reported }) => reported !== null && (reported.isPrimary || reported.isReplica))
  );
}

/**
 * The back-off after failed attempts, each of which costs as much I/O as a snapshot. It stays short
 * while this node or another has no snapshot.
 */
export function snapshotBackOffMs(failures: number, pollMs: number, isNeeded = false): number {
  return Math.min(isNeeded ? 4 * pollMs : backOffMsMax, pollMs * 4 ** (failures - 1));
}

/**
 * Returns the snapshots to keep: the newest trusted ones, those being fetched, and those that the
 * log has yet to reach. Without a trusted one all are kept, because any copy is better than none.
 */
export function keptSnapshots(facts: {
  /** The log indexes of the stored snapshots, ascending. */
  readonly held: readonly number[];
  readonly trusted: readonly number[];
  readonly holds: readonly LogHold[];
  /** The log is committed and durable up to here. */
  readonly reachedIndex: number;
  readonly count: number;
}): readonly number[] {
  const { held, trusted, holds, reachedIndex, count } = facts;
  const newest = trusted.filter((index) => index <= reachedIndex).slice(-count);
  if (newest.length === 0) return held;
  return held.filter(
    (index) =>
      newest.includes(index) || index > reachedIndex || holds.some((hold) => hold.index === index),
  );
}

/** Without standing snapshots, only the newest one stays, until a backup has it or it is old. */
export function keptTemporarily(facts: {
  readonly trusted: readonly TimedSnapshot[];
  readonly backedUp: readonly number[];
  readonly nowMs: number;
  readonly ageMsMax: number;
}): readonly number[] {
  const { trusted, backedUp, nowMs, ageMsMax } = facts;
  return trusted
    .slice(-1)
    .filter(({ takenAt, tookMs = 0 }) => nowMs - Date.parse(takenAt) - tookMs < ageMsMax)
    .map(({ index }) => index)
    .filter((index) => !backedUp.includes(index));
}
