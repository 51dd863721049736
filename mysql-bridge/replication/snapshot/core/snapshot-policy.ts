import type { LogHold, SnapshotLabel, SnapshotPeer } from './snapshot-status.ts';

// When this node copies its server, and which copies it keeps: rules over plain facts.

const restMsMax = 30 * 60_000;
/** With fewer servers, the loss of one would leave no peer to clone. */
const serversMin = 3;

/** Whether a node always keeps a snapshot from which its log goes on. */
export function keepsStandingSnapshots(facts: {
  /** Format 3 is on. */
  readonly mayGoWithout: boolean;
  /** `snapshots.everyHours` or `snapshots.kept` is set. */
  readonly isAskedFor: boolean;
  /** The members that run MySQL, this node included. */
  readonly serverCount: number;
}): boolean {
  return !facts.mayGoWithout || facts.isAskedFor || facts.serverCount < serversMin;
}

/** What keeps a server from being copied now, in words; null when nothing does. */
export function copyFault(facts: {
  /** Of the server, see `RoleState`. */
  readonly role: string;
  /** No replica's copy would do: there is no replica, or one is to be reseeded from the primary. */
  readonly isAlone: boolean;
  /** Built anew, and not done with the log yet. */
  readonly isRebuilding: boolean;
}): string | null {
  const { role, isAlone, isRebuilding } = facts;
  // A copy waits for commits that wait for their ack, and holds up those behind them.
  if (role === 'primary' && !isAlone)
    return 'its MySQL is the primary, and only replicas are copied';
  if (role !== 'primary' && role !== 'replica') return `its MySQL does not serve now (${role})`;
  return isRebuilding ? 'its MySQL is being rebuilt' : null;
}

/**
 * A copy writes as much as the tables take. So large tables are copied less often: but for one in
 * `everyMs`, what is written for snapshots never exceeds what is written to the log.
 */
export function isSnapshotDue(since: {
  /** Of the log, behind the newest snapshot. */
  readonly grownBytes: number;
  readonly ageMs: number;
  /** Since this node's last attempt. */
  readonly restedLooks: number;
  readonly tableBytes: number;
  /** 0: never by itself. */
  readonly everyLogBytes: number;
  readonly everyMs: number;
}): boolean {
  const { grownBytes, everyLogBytes, tableBytes } = since;
  if (everyLogBytes === 0 || grownBytes === 0) return false;
  // One right behind the other would leave no turn to other nodes, whose logs would never end.
  if (since.restedLooks < 1.5) return false;
  return grownBytes >= Math.max(everyLogBytes, tableBytes) || since.ageMs >= since.everyMs;
}

/** Whether another member waits for a snapshot that is newer than any sound one here. */
export function isAwaited(peers: readonly SnapshotPeer[], newestIndex: number): boolean {
  return peers.some(({ told }) => (told?.snapshots.wantedFrom ?? 0) > newestIndex);
}

/**
 * The index that a snapshot of the primary must have for the replicas that want one; 0: none does.
 */
export function seedIndexOf(peers: readonly SnapshotPeer[]): number {
  return Math.max(0, ...peers.map(({ told }) => told?.snapshots.seedWantedFrom ?? 0));
}

/** Whether another member could take a snapshot of what the log holds now. */
export function mayLaterOneCome(peers: readonly SnapshotPeer[], hasLeader: boolean): boolean {
  return hasLeader && peers.some(({ told }) => told !== null && (told.isPrimary || told.isReplica));
}

/**
 * How long none is taken unasked after attempts that gave none: the next one may fail as well, and
 * costs the disk as much. A node that has none, this or another, must not wait for long.
 */
export function restMs(failures: number, lookMs: number, isNeeded = false): number {
  return Math.min(isNeeded ? 4 * lookMs : restMsMax, lookMs * 4 ** (failures - 1));
}

/**
 * The newest sound ones, those that somebody fetches, and those that the log has yet to reach.
 * Without a sound one nothing is removed: any copy is better than none.
 */
export function keptSnapshots(facts: {
  /** Indexes, ascending. */
  readonly held: readonly number[];
  readonly sound: readonly number[];
  readonly holds: readonly LogHold[];
  /** The log is committed and durable up to here. */
  readonly reachedIndex: number;
  readonly count: number;
}): readonly number[] {
  const { held, sound, holds, reachedIndex, count } = facts;
  const newest = sound.filter((index) => index <= reachedIndex).slice(-count);
  if (newest.length === 0) return held;
  return held.filter(
    (index) =>
      newest.includes(index) || index > reachedIndex || holds.some((hold) => hold.index === index),
  );
}

/** Without standing snapshots, only the newest one stays, until a backup has it or it is old. */
export function keptTemporarily(facts: {
  readonly sound: readonly SnapshotLabel[];
  readonly backedUp: readonly number[];
  readonly nowMs: number;
  readonly ageMsMax: number;
}): readonly number[] {
  const { sound, backedUp, nowMs, ageMsMax } = facts;
  return sound
    .slice(-1)
    .filter(({ takenAt }) => nowMs - Date.parse(takenAt) < ageMsMax)
    .map(({ index }) => index)
    .filter((index) => !backedUp.includes(index));
}
