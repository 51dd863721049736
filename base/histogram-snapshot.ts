import { nearestRank } from './nearest-rank.ts';

/** The counts of a `LatencyHistogram` as plain data, without its empty buckets. */
export interface HistogramSnapshot {
  readonly count: number;
  readonly sumUs: number;
  /** The exclusive upper bound and the count of each bucket, in ascending order. */
  readonly buckets: readonly (readonly [endUs: number, count: number])[];
}

/**
 * Returns a quantile as the upper bound of its bucket. It is never too small, and too large by at
 * most a sixteenth plus a microsecond. Null if the histogram is empty.
 */
export function quantileUs({ buckets }: HistogramSnapshot, share: number): number | null {
  return nearestRank(buckets, share);
}

/** Counts the durations below `us`. Exact at a bucket boundary, such as any power of two. */
export function countBelow(snapshot: HistogramSnapshot, us: number): number {
  let below = 0;
  for (const [endUs, count] of snapshot.buckets) {
    if (endUs > us) break;
    below += count;
  }
  return below;
}

/** Returns the difference between two snapshots of one histogram. */
export function countedBetween(
  before: HistogramSnapshot,
  after: HistogramSnapshot,
): HistogramSnapshot {
  const earlier = new Map(before.buckets);
  const buckets = after.buckets
    .map(([endUs, count]): [number, number] => [endUs, count - (earlier.get(endUs) ?? 0)])
    .filter(([, count]) => count > 0);
  return {
    count: buckets.reduce((sum, [, count]) => sum + count, 0),
    sumUs: Math.max(0, after.sumUs - before.sumUs),
    buckets,
  };
}
