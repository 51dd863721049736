// How soon an application has its throughput back after a change of primary.

/** In the order of a turn. The crash comes last, because its node stays down. */
export const recoveryEvents = ['switchover', 'restart', 'crash'] as const;
export type RecoveryEvent = (typeof recoveryEvents)[number];

const recoveredShare = 0.9;
/** The throughput counts as back when it has held for this many seconds. */
const holdSeconds = 5;

/** What the clients saw around a change of primary. All times are of one clock. */
export interface Answers {
  /** When each request was answered, ascending. */
  readonly timesMs: readonly number[];
  readonly earlierPerSecond: number;
  readonly untilMs: number;
}

export function perSecondWithin(timesMs: readonly number[], fromMs: number, toMs: number): number {
  return ((countBefore(timesMs, toMs) - countBefore(timesMs, fromMs)) * 1000) / (toMs - fromMs);
}

/** A binary search, because this runs in the process of the load, and must not hold it up. */
function countBefore(timesMs: readonly number[], ms: number): number {
  let [low, high] = [0, timesMs.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((timesMs[middle] ?? ms) < ms) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * The first answer at or after `fromMs` from which the next second has 90% of the earlier
 * throughput, and so have the next two seconds together, up to five. Null if there is none yet.
 */
export function recoveredAtMs(answers: Answers, fromMs: number): number | null {
  const { timesMs, earlierPerSecond, untilMs } = answers;
  const spansMs = Array.from({ length: holdSeconds }, (_, index) => (index + 1) * 1000);
  const holdsFrom = (ms: number): boolean =>
    spansMs.every(
      (spanMs) =>
        ms + spanMs <= untilMs &&
        perSecondWithin(timesMs, ms, ms + spanMs) >= recoveredShare * earlierPerSecond,
    );
  return timesMs.find((ms) => ms >= fromMs && holdsFrom(ms)) ?? null;
}

/** The answers that are missing since `fromMs`, in seconds of the earlier throughput. */
export function lostSeconds(answers: Answers, fromMs: number): number {
  const { timesMs, earlierPerSecond, untilMs } = answers;
  const share = perSecondWithin(timesMs, fromMs, untilMs) / earlierPerSecond;
  return Math.max(0, ((1 - share) * (untilMs - fromMs)) / 1000);
}
