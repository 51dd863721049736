import type { LeaderSample } from '../leader-poller.ts';
import type { SeenFault } from './faults.ts';
import { type EndedOperation, firstAtLeast, writeTimes } from './operation-times.ts';

/**
 * A change of the primary, with the longest time without an acknowledged write around it. Times are
 * milliseconds since the load began.
 */
export interface Failover {
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
  readonly term: number;
  readonly writeGapMs: number;
  /** A majority was running and connected throughout, and no two faults overlapped. */
  readonly isMajorityWhole: boolean;
}

interface FailoverInput {
  readonly samples: readonly LeaderSample[];
  readonly operations: readonly EndedOperation[];
  readonly faults: readonly SeenFault[];
}

/** Samples come a few times a second, and writes flow before a sample sees the new leader. */
const marginMs = 1_000;

export function failoversOf({ samples, operations, faults }: FailoverInput): readonly Failover[] {
  const writes = writeTimes(operations);
  const failovers: Failover[] = [];
  let serving: LeaderSample | null = null;
  // The time of the first sample without a leader.
  let lostMs: number | null = null;
  for (const sample of samples) {
    const { leader, term, atMs } = sample;
    if (leader === null) {
      lostMs ??= atMs;
      continue;
    }
    const before = serving?.leader ?? null;
    if (before !== null && (before !== leader || serving?.term !== term)) {
      const gap = longestGap(writes, (lostMs ?? atMs) - marginMs, atMs + marginMs);
      const { ms: writeGapMs, beganMs } = gap;
      const isMajorityWhole = !faults.some(
        (fault) =>
          !fault.isMajorityWhole &&
          fault.beginMs <= beganMs + writeGapMs &&
          (fault.endMs === null || fault.endMs >= beganMs),
      );
      const times = { atMs: beganMs, writeGapMs, isMajorityWhole };
      add(failovers, { ...times, from: before, to: leader, term });
    }
    serving = sample;
    lostMs = null;
  }
  return failovers;
}

/** If a new leader was replaced before it acknowledged a write, that counts as one failover. */
function add(failovers: Failover[], next: Failover): void {
  const last = failovers.at(-1);
  const isSame = last !== undefined && last.atMs === next.atMs && next.writeGapMs > 0;
  if (isSame) failovers.pop();
  failovers.push(isSame ? { ...next, from: last.from } : next);
}

/** The longest gap between consecutive times that overlaps the window. */
function longestGap(
  ascending: readonly number[],
  fromMs: number,
  toMs: number,
): { readonly ms: number; readonly beganMs: number } {
  let longest = { ms: 0, beganMs: fromMs };
  for (let index = firstAtLeast(ascending, fromMs); index < ascending.length; index += 1) {
    const before = ascending[index - 1];
    const after = ascending[index] ?? 0;
    if (before === undefined) continue;
    if (after - before > longest.ms) longest = { ms: after - before, beganMs: before };
    if (after > toMs) break;
  }
  return longest;
}
