import { clockSkewMsMax } from '../../base/wall-time.ts';
import type { SegmentManifest } from './manifests.ts';

// Finds a time in the log from the manifests alone. Commit times need not rise with the log,
// because a primary's clock can be wrong for a while.

/** Commit times that have risen for this long are believed, whatever came before them. */
const steadyMs = 24 * 3_600_000;

/** Where the log passes a time. */
export interface Crossing {
  /** The position of the first segment with a commit dated after the time; -1 if there is none. */
  readonly at: number;
  /** Whether no segment before the given ones could change `at`. */
  readonly isSettled: boolean;
}

/** A later date is ignored if a day of commits with earlier dates follows it. */
export function crossingOf(segments: readonly SegmentManifest[], ms: number): Crossing {
  let at = -1;
  let isSettled = false;
  let steadySinceMs: number | null = null;
  for (const [position, { latestCommit }] of segments.entries()) {
    if (latestCommit === null) continue;
    const latestMs = Date.parse(latestCommit);
    if (latestMs > ms) {
      if (at === -1) at = position;
      steadySinceMs = null;
      continue;
    }
    steadySinceMs ??= latestMs;
    if (latestMs - steadySinceMs >= steadyMs) [at, isSettled] = [-1, true];
  }
  return { at, isSettled };
}

/** Whether a time is earlier than another one by more than clocks differ. False for no time. */
export function isClearlyBefore(time: string | null | undefined, ms: number): boolean {
  return Date.parse(time ?? '') < ms - clockSkewMsMax;
}

/** When a commit reached the backup, by the clocks of most nodes. */
export interface CommitArrival {
  /** The backup was complete without it at this time; null if no such time is known. */
  readonly afterMs: number | null;
  readonly byMs: number;
}

type DatedAhead = SegmentManifest['datedAhead'];

/** Adds the commit at this log index to a segment's record, if it arrived before its own date. */
export function withDatedAhead(
  known: DatedAhead,
  index: number,
  commitMs: number,
  { afterMs, byMs }: CommitArrival,
): DatedAhead {
  if (commitMs <= byMs + clockSkewMsMax) return known;
  const isBounded = afterMs !== null && afterMs <= byMs && known?.mostMs !== null;
  return {
    first: known?.first ?? index,
    last: index,
    leastMs: Math.max(known?.leastMs ?? 0, commitMs - byMs),
    mostMs: isBounded ? Math.max(known?.mostMs ?? 0, commitMs - afterMs) : null,
  };
}
