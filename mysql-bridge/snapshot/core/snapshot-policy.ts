import type { LogHold, SnapshotPeer } from './snapshot-status.ts';

// When this node copies its server, and which copies it keeps: rules over plain facts.

const mebibyte = 1024 * 1024;
const restMsMax = 30 * 60_000;
/** What is left free besides, for the log and for MySQL itself. */
const spareBytes = 256 * mebibyte;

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
 * The new copy takes about as much as the tables. As much again stays free: a server that has to be
 * rebuilt needs it.
 */
export function roomFault(room: {
  readonly freeBytes: number;
  readonly tableBytes: number;
}): string | null {
  const needed = 2 * room.tableBytes + spareBytes;
  if (room.freeBytes >= needed) return null;
  return `${inMebibytes(room.freeBytes)} MiB are free, and it needs ${inMebibytes(needed)} MiB`;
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

/**
 * How long a copy may take: three times as long as its rate says, for a disk that others use too,
 * and a minute for what it waits for.
 */
export function copyDeadlineMs(tableBytes: number, bytesPerSecond: number): number {
  return 60_000 + Math.ceil((3000 * tableBytes) / bytesPerSecond);
}

function inMebibytes(bytes: number): number {
  return Math.round(bytes / mebibyte);
}
