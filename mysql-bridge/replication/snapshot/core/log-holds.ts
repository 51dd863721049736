import type { LogHold, ReaderPlace, SnapshotPeer } from './snapshot-status.ts';

// Who else needs the log of this node, and for how long that counts.

/** A transfer or a catch-up goes on after a pause of so many looks: a quarter of an hour. */
export const transferLooks = 180;
/** A member that gets no further for so many looks counts as absent. */
const progressLooks = 12;
/** A nightly backup may miss a night, and a replica be off for a weekend. */
const readerAwayMsMax = 3 * 24 * 3_600_000;
const readersMax = 100;
const backupSilenceMsMax = 15 * 60_000;
const trailLooks = 60;

export interface HoldClaim extends LogHold {
  /** No byte limit applies. One that is seeded or catches up would begin again, for ever. */
  readonly isUnlimited: boolean;
}

interface MemberTrack {
  readonly index: number;
  readonly fetchingIndex: number | null;
  readonly sign: string;
  readonly stillLooks: number;
  readonly hasData: boolean;
  /** At its last answer it moved, and was more than a look behind. */
  readonly isCatchingUp: boolean;
}

/** Of this node. */
interface LogEnds {
  readonly firstIndex: number;
  readonly commitIndex: number;
}

/** Remembers how far each member was last seen to be. */
export class MemberHolds {
  #tracks = new Map<string, MemberTrack>();
  /** Of this node, at the look before. */
  #commitIndex: number | null = null;

  look(peers: readonly SnapshotPeer[], log: LogEnds): readonly HoldClaim[] {
    const tracked = peers.map((peer) => ({ peer, track: this.#track(peer, log) }));
    this.#commitIndex = log.commitIndex;
    this.#tracks = new Map(tracked.map(({ peer, track }) => [peer.id, track]));
    const claims = tracked.flatMap(
      ({ peer: { id, told }, track: { index, fetchingIndex, stillLooks, isCatchingUp } }) => {
        const by = told === null ? `${id}, which is away` : id;
        const isAwaited = stillLooks < transferLooks;
        // One that catches up may be past the limit already: one lost answer would undo it all.
        const isUnlimited = told === null ? isCatchingUp && isAwaited : stillLooks < progressLooks;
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

  #track({ id, told }: SnapshotPeer, log: LogEnds): MemberTrack {
    const baseIndex = log.firstIndex - 1;
    // One that was never seen may need everything.
    const last = this.#tracks.get(id) ?? {
      index: baseIndex,
      fetchingIndex: null,
      sign: '',
      stillLooks: 0,
      hasData: true,
      isCatchingUp: false,
    };
    if (told === null) return { ...last, stillLooks: last.stillLooks + 1 };
    // A node that has just started does not know yet how much of its log is committed.
    const index = Math.min(told.persistedIndex, Math.max(told.commitIndex, last.index, baseIndex));
    const { fetching } = told.snapshots;
    const sign = `${index} ${fetching?.bytes}`;
    const stillLooks = sign === last.sign ? last.stillLooks + 1 : 0;
    const isBehind = baseIndex <= index && index < (this.#commitIndex ?? log.commitIndex);
    const isCatchingUp = isBehind && stillLooks < progressLooks;
    // It tells of no transfer while it installs what it has fetched.
    const isLacking = last.fetchingIndex !== null && index < last.fetchingIndex;
    // The recipient of a clone has the log after it, and needs nothing of that from here.
    const fetched = fetching === null || 'stage' in fetching ? null : fetching.index;
    const fetchingIndex = fetched ?? (isLacking ? last.fetchingIndex : null);
    return { index, fetchingIndex, sign, stillLooks, hasData: told.hasData, isCatchingUp };
  }
}

/**
 * What was committed with witnesses alone, or with a node that has lost its data, is in no other
 * server. So it stays in this log, whatever its size, until the next best server has it: else all
 * would depend on one disk.
 */
function secondCopy(tracks: ReadonlyMap<string, MemberTrack>): readonly HoldClaim[] {
  const servers = [...tracks].filter(([, { hasData }]) => hasData);
  const [best] = servers.toSorted(([, left], [, right]) => right.index - left.index);
  // One that gets on holds the log already.
  if (best === undefined || tracks.size < 2 || best[1].stillLooks === 0) return [];
  return [{ by: `${best[0]}, the only other copy`, index: best[1].index, isUnlimited: true }];
}

/** The newest word of each reader, whichever node has seen it. */
export function joinReaders(all: readonly ReaderPlace[], nowMs: number): readonly ReaderPlace[] {
  const newest = new Map<string, ReaderPlace>();
  const inOrder = all.toSorted((left, right) => Date.parse(right.seenAt) - Date.parse(left.seenAt));
  for (const place of inOrder)
    if (!newest.has(place.name) && nowMs - Date.parse(place.seenAt) < readerAwayMsMax)
      newest.set(place.name, place);
  return [...newest.values()].slice(0, readersMax);
}

export function claimsOf(place: ReaderPlace, nowMs: number): HoldClaim[] {
  const { name: by, index } = place;
  const copied = copiedBy(place, nowMs);
  return [
    { by, index, isUnlimited: false },
    ...(copied === null ? [] : [{ by, index: copied, isUnlimited: true }]),
  ];
}

/** The index of the snapshot that a backup is copying; null if there is none. */
export function copiedBy({ snapshotIndex, seenAt }: ReaderPlace, nowMs: number): number | null {
  return nowMs - Date.parse(seenAt) < backupSilenceMsMax ? (snapshotIndex ?? null) : null;
}

/**
 * What was sent to each replica some minutes ago. One that restarts asks again for what it had
 * received and not applied.
 */
export class ReplicaTrails {
  #trails = new Map<string, readonly number[]>();

  look(sent: readonly Omit<ReaderPlace, 'seenAt'>[]): readonly Omit<ReaderPlace, 'seenAt'>[] {
    this.#trails = new Map(
      sent.map(({ name, index }) => [
        name,
        [...(this.#trails.get(name) ?? []), index].slice(-trailLooks),
      ]),
    );
    return [...this.#trails].map(([name, trail]) => ({ name, index: Math.min(...trail) }));
  }
}

/** Whether the log is kept for somebody who needs `bytes` of it. */
export function isHeeded(
  { isUnlimited }: HoldClaim,
  sizes: { readonly bytes: number; readonly bytesMax: number; readonly budgetBytes: number },
): boolean {
  return sizes.bytes <= sizes.budgetBytes && (isUnlimited || sizes.bytes <= sizes.bytesMax);
}

/** Why the log of a node must go back as far as it does: it may be compacted up to that index. */
export function oldestHold(facts: {
  /** Nodes of version 0.1.0a may be members, or come back. They cannot be seeded. */
  readonly isFirstReleaseLetIn: boolean;
  readonly logBytes: number;
  /** 0: the log is kept whole. */
  readonly everyLogBytes: number;
  /** For its own sake. */
  readonly own: readonly LogHold[];
  readonly heeded: readonly LogHold[];
}): LogHold {
  const { logBytes, everyLogBytes, own, heeded } = facts;
  if (everyLogBytes === 0 || logBytes <= everyLogBytes)
    return { by: 'snapshots.everyLogMiB', index: 0 };
  if (facts.isFirstReleaseLetIn)
    return { by: 'version 0.1.0a, until binraft require-tls', index: 0 };
  return oldestOf([...own, ...heeded]);
}

/**
 * A witness has no snapshot. What it commits with one server has its second copy in this log alone,
 * so no limit applies: it drops only what every member has, and what no server's log still has.
 */
export function witnessHold(peers: readonly SnapshotPeer[], claims: readonly LogHold[]): LogHold {
  const logs = peers.flatMap(({ id, told }) =>
    told === null || told.mysqlVersion === ''
      ? []
      : [{ by: `the log of ${id}`, index: told.firstIndex - 1 }],
  );
  return logs.length === 0
    ? { by: 'members that are away', index: 0 }
    : oldestOf([...logs, ...claims.map(({ by, index }) => ({ by, index }))]);
}

function oldestOf(holds: readonly LogHold[]): LogHold {
  return holds.reduce((oldest, hold) => (hold.index < oldest.index ? hold : oldest));
}
