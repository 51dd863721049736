import { ageOf } from '../../../../base/wall-time.ts';
import type { LogHold, ReaderPosition, SnapshotPeer, TimedSnapshot } from './snapshot-status.ts';

// Decides how much of the log this node retains for other members, backups and external replicas. A
// hold prevents compaction beyond its index.

/** A stalled download or catch-up keeps its hold for this many polls: a quarter of an hour. */
export const transferPolls = 180;
/** A member that makes no progress for this many polls counts as absent. */
const progressPolls = 12;
/** A nightly backup may miss a night, and a replica be off for a weekend. */
const readerAwayMsMax = 3 * 24 * 3_600_000;
const readersMax = 100;
const backupSilenceMsMax = 15 * 60_000;
/** A new snapshot waits for its reader this many times as long as it took. */
const claimFactor = 10;

export interface HoldClaim extends LogHold {
  /**
   * The byte limit does not apply, or a member that catches up might have to start over forever.
   */
  readonly isUnlimited: boolean;
}

interface MemberTrack {
  readonly index: number;
  readonly fetchingIndex: number | null;
  readonly progressKey: string;
  readonly stalledPolls: number;
  readonly hasData: boolean;
  /** Its server is being cloned, or has not caught up since. */
  readonly isFreshClone: boolean;
  /** At its last reply, the member made progress, and was a fresh clone or over one poll behind. */
  readonly isCatchingUp: boolean;
}

/** The bounds of this node's committed log. */
interface LogEnds {
  readonly firstIndex: number;
  readonly commitIndex: number;
}

/** Tracks each member's progress, and derives its holds on the log. */
export class MemberHolds {
  #tracks = new Map<string, MemberTrack>();
  /** This node's commit index at the previous poll. */
  #commitIndex: number | null = null;

  observe(peers: readonly SnapshotPeer[], log: LogEnds): readonly HoldClaim[] {
    const tracked = peers.map((peer) => ({ peer, track: this.#track(peer, log) }));
    this.#commitIndex = log.commitIndex;
    this.#tracks = new Map(tracked.map(({ peer, track }) => [peer.id, track]));
    const claims = tracked.flatMap(
      ({ peer: { id, reported }, track: { index, fetchingIndex, stalledPolls, isCatchingUp } }) => {
        const by = reported === null ? `${id}, which is away` : id;
        const isAwaited = stalledPolls < transferPolls;
        // A member that catches up may be over the byte limit. One lost reply must not end its
        // hold.
        const isUnlimited =
          reported === null ? isCatchingUp && isAwaited : stalledPolls < progressPolls;
        const follows = { by, index, isUnlimited };
        if (fetchingIndex === null || !isAwaited) return [follows];
        return [
          follows,
          { by: `${id}, which fetches a snapshot`, index: fetchingIndex, isUnlimited: true },
        ];
      },
    );
    return [...claims, ...secondCopy(this.#tracks)];
  }

  /** The indexes of the snapshots that members are downloading. */
  get fetchedSnapshots(): readonly number[] {
    const awaited = [...this.#tracks.values()].filter((one) => one.stalledPolls < transferPolls);
    return awaited.flatMap(({ fetchingIndex }) => fetchingIndex ?? []);
  }

  #track({ id, reported }: SnapshotPeer, log: LogEnds): MemberTrack {
    const baseIndex = log.firstIndex - 1;
    // A member that has never replied may need the whole log.
    const last = this.#tracks.get(id) ?? {
      index: baseIndex,
      fetchingIndex: null,
      progressKey: '',
      stalledPolls: 0,
      hasData: true,
      isFreshClone: false,
      isCatchingUp: false,
    };
    if (reported === null) return { ...last, stalledPolls: last.stalledPolls + 1 };
    // A node that has just started does not know yet how much of its log is committed.
    const index = Math.min(
      reported.persistedIndex,
      Math.max(reported.commitIndex, last.index, baseIndex),
    );
    const { fetching } = reported.snapshots;
    const progressKey = `${index} ${fetching?.bytes}`;
    const stalledPolls = progressKey === last.progressKey ? last.stalledPolls + 1 : 0;
    const caughtUpAt = this.#commitIndex ?? log.commitIndex;
    // The log of a clone's recipient keeps up, but an absence must not waste that clone.
    const isCloning = fetching !== null && 'stage' in fetching;
    const isFreshClone = isCloning || (last.isFreshClone && reported.appliedIndex < caughtUpAt);
    const isBehind = baseIndex <= index && (index < caughtUpAt || isFreshClone);
    const isCatchingUp = isBehind && stalledPolls < progressPolls;
    // A member reports no download while it installs the snapshot that it has fetched.
    const isLacking = last.fetchingIndex !== null && index < last.fetchingIndex;
    // The recipient of a clone already has the entries after it, and needs no hold for them.
    const fetched = fetching === null || isCloning ? null : fetching.index;
    const fetchingIndex = fetched ?? (isLacking ? last.fetchingIndex : null);
    return {
      index,
      fetchingIndex,
      progressKey,
      stalledPolls,
      hasData: reported.hasData,
      isFreshClone,
      isCatchingUp,
    };
  }
}

/**
 * Entries that were committed only with witnesses, or with a node that has since lost its data, are
 * in no other server. They are held regardless of the byte limit until the next best server has
 * them. Otherwise they would depend on one disk.
 */
function secondCopy(tracks: ReadonlyMap<string, MemberTrack>): readonly HoldClaim[] {
  const servers = [...tracks].filter(([, { hasData }]) => hasData);
  const [best] = servers.toSorted(([, left], [, right]) => right.index - left.index);
  // A member that makes progress already has a hold.
  if (best === undefined || tracks.size < 2 || best[1].stalledPolls === 0) return [];
  return [{ by: `${best[0]}, the only other copy`, index: best[1].index, isUnlimited: true }];
}

/**
 * Merges the readers that all nodes have seen, and keeps the newest position of each. A position
 * that is dated in the future counts only if there is no other, and then as seen now.
 */
export function joinReaders(
  all: readonly ReaderPosition[],
  { nowMs, confirmedMs }: { readonly nowMs: number; readonly confirmedMs: number | null },
): readonly ReaderPosition[] {
  const isFuture = (one: ReaderPosition): boolean => ageOf(one.seenAt, nowMs) === null;
  const inOrder = all.toSorted((left, right) => Date.parse(right.seenAt) - Date.parse(left.seenAt));
  const seenAt = new Date(nowMs).toISOString();
  const newest = new Map<string, ReaderPosition>();
  const redated = inOrder.filter(isFuture).map((one) => ({ ...one, seenAt }));
  for (const position of [...inOrder.filter((one) => !isFuture(one)), ...redated]) {
    const awayMs = (confirmedMs ?? -Infinity) - Date.parse(position.seenAt);
    if (!newest.has(position.name) && awayMs < readerAwayMsMax) newest.set(position.name, position);
  }
  return [...newest.values()].slice(0, readersMax);
}

export function claimsOf(position: ReaderPosition, nowMs: number): HoldClaim[] {
  const { name: by, index } = position;
  const copied = copiedBy(position, nowMs);
  return [
    { by, index, isUnlimited: false },
    ...(copied === null ? [] : [{ by, index: copied, isUnlimited: true }]),
  ];
}

/** The log that was written during a snapshot may be over the byte limit already. */
export function snapshotClaim(snapshot: TimedSnapshot, nowMs: number): HoldClaim {
  const { index, takenAt, tookMs = 0 } = snapshot;
  const waitedMs = nowMs - Date.parse(takenAt) - tookMs;
  return { by: 'the newest snapshot', index, isUnlimited: waitedMs < claimFactor * tookMs };
}

/** The index of the snapshot that a backup is copying; null if there is none. */
export function copiedBy({ snapshotIndex, seenAt }: ReaderPosition, nowMs: number): number | null {
  return nowMs - Date.parse(seenAt) < backupSilenceMsMax ? (snapshotIndex ?? null) : null;
}

/** Whether a claim on `bytes` of the log is within the limits. */
export function isWithinLimits(
  { isUnlimited }: HoldClaim,
  sizes: { readonly bytes: number; readonly bytesMax: number; readonly budgetBytes: number },
): boolean {
  return sizes.bytes <= sizes.budgetBytes && (isUnlimited || sizes.bytes <= sizes.bytesMax);
}

/** Returns the hold with the lowest index. The log may be compacted up to that index. */
export function oldestHold(facts: {
  readonly logBytes: number;
  /** 0: the log is kept whole. */
  readonly everyLogBytes: number;
  /** The holds of this node itself. */
  readonly own: readonly LogHold[];
  readonly granted: readonly LogHold[];
}): LogHold {
  const { logBytes, everyLogBytes, own, granted } = facts;
  if (everyLogBytes === 0 || logBytes <= everyLogBytes)
    return { by: 'snapshots.everyLogMiB', index: 0 };
  return oldestOf([...own, ...granted]);
}

/**
 * The hold on a witness's log. A witness has no snapshot, and its log may be the only second copy
 * of an entry, so it keeps whatever a member lacks. It also keeps what the servers keep, but only
 * while that leaves half of its own space free: their limits follow their own disks.
 */
export function witnessHold(
  peers: readonly SnapshotPeer[],
  claims: readonly LogHold[],
  disk: { readonly logBytes: number; readonly freeBytes: number },
): LogHold {
  const logs = peers.flatMap(({ id, reported }) =>
    reported === null || reported.mysqlVersion === ''
      ? []
      : [{ by: `the log of ${id}`, index: reported.firstIndex - 1 }],
  );
  if (logs.length === 0) return { by: 'members that are away', index: 0 };
  const needed = claims.map(({ by, index }) => ({ by, index }));
  return oldestOf(disk.logBytes < disk.freeBytes ? [...logs, ...needed] : needed);
}

function oldestOf(holds: readonly LogHold[]): LogHold {
  return holds.reduce((oldest, hold) => (hold.index < oldest.index ? hold : oldest));
}
