import type { ReplayBarrier } from '../../../consistency/repair/core/repair-types.ts';
import type { SnapshotLabel, Suspicions } from './snapshot-status.ts';

// Decides from which snapshots a server may be rebuilt.

export function isUntrusted({ takenBy, takenAt }: SnapshotLabel, suspicions: Suspicions): boolean {
  return Object.hasOwn(suspicions, takenBy) && takenAt <= (suspicions[takenBy] ?? '');
}

/** Keeps the latest time for each node, so that the order of merging does not matter. */
export function joinSuspicions(all: readonly Suspicions[]): Suspicions {
  const joined = new Map<string, string>();
  for (const [node, until] of all.flatMap((one) => Object.entries(one)))
    if (until > (joined.get(node) ?? '')) joined.set(node, until);
  return Object.fromEntries(joined);
}

/**
 * A barrier is kept among the suspicions, under a name that no node can have. So every node and
 * every backup keeps it and passes it on.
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

/**
 * Chooses the snapshot for a rebuild, or returns null to replay the whole log. A replay is slower
 * but certainly correct. So it is preferred if the fault may be old, or may come from the snapshot.
 */
export function startingSnapshot<Snapshot extends SnapshotLabel>(
  trusted: readonly Snapshot[],
  fault: {
    readonly isLogWhole: boolean;
    readonly isFresh: boolean;
    /** The index of the snapshot from which the faulty server was built; null for the whole log. */
    readonly builtFrom: number | null;
  },
): Snapshot | 'none-fits' | null {
  if (!fault.isLogWhole) return trusted.at(-1) ?? 'none-fits';
  if (!fault.isFresh) return null;
  // Later snapshots of that server may have inherited the fault.
  return trusted.findLast(({ index }) => index < (fault.builtFrom ?? Infinity)) ?? null;
}
