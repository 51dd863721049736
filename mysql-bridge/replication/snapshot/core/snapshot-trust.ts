import type { SnapshotLabel, Suspicions } from './snapshot-status.ts';

// Which snapshots a server may begin from.

export function isSuspect({ takenBy, takenAt }: SnapshotLabel, suspicions: Suspicions): boolean {
  return Object.hasOwn(suspicions, takenBy) && takenAt <= (suspicions[takenBy] ?? '');
}

/** A suspicion is never taken back, so nodes agree in whatever order they hear of them. */
export function joinSuspicions(all: readonly Suspicions[]): Suspicions {
  const joined = new Map<string, string>();
  for (const [node, until] of all.flatMap((one) => Object.entries(one)))
    if (until > (joined.get(node) ?? '')) joined.set(node, until);
  return Object.fromEntries(joined);
}

/** Log entries among which is one that gives another result on a replica, or none. */
export interface ReplayBarrier {
  readonly first: number;
  readonly last: number;
}

/**
 * A barrier is kept among the suspicions, under a name that no node can have. So every node and
 * every backup keeps it and passes it on, those of earlier versions included.
 */
export function barrierName({ first, last }: ReplayBarrier): string {
  return `log:${first}-${last}`;
}

export function barriersOf(suspicions: Suspicions): readonly ReplayBarrier[] {
  return Object.keys(suspicions).flatMap((name) => {
    const found = /^log:(\d+)-(\d+)$/.exec(name);
    return found === null ? [] : [{ first: Number(found[1]), last: Number(found[2]) }];
  });
}

/**
 * The index of the oldest snapshot from which the log may be replayed up to `target`. An empty
 * server counts as a snapshot with index 0.
 */
export function oldestStartFor(target: number, suspicions: Suspicions): number {
  const crossed = barriersOf(suspicions).filter(({ first }) => first <= target);
  return Math.max(0, ...crossed.map(({ last }) => last));
}

/** A copy starts with a recovery, which MySQL does only within one series, and never backwards. */
export function canRunOn(
  { mysqlVersion }: Pick<SnapshotLabel, 'mysqlVersion'>,
  program: string,
): boolean {
  const numbers = (version: string): number[] =>
    version.split('.').map((part) => Number.parseInt(part, 10));
  const [[major, minor, patch = 0], [ownMajor, ownMinor, ownPatch = 0]] = [
    numbers(mysqlVersion),
    numbers(program),
  ];
  return major === ownMajor && minor === ownMinor && patch <= ownPatch;
}

/**
 * The snapshot from which a server is rebuilt; null: the whole log makes it. That is slower and
 * surely right, so it is preferred after a fault that may be old, or on data from that snapshot.
 */
export function startingSnapshot<Snapshot extends SnapshotLabel>(
  sound: readonly Snapshot[],
  fault: {
    readonly isLogWhole: boolean;
    readonly isFresh: boolean;
    /** What the server began from that is given up; null: from the whole log. */
    readonly builtFrom: number | null;
  },
): Snapshot | 'none-fits' | null {
  if (!fault.isLogWhole) return sound.at(-1) ?? 'none-fits';
  if (!fault.isFresh) return null;
  // Its own copies are of the same descent.
  return sound.findLast(({ index }) => index < (fault.builtFrom ?? Infinity)) ?? null;
}
