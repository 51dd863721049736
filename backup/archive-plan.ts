import {
  isSuspect,
  oldestStartFor,
} from '../mysql-bridge/replication/snapshot/core/snapshot-trust.ts';
import type { ArchivedSnapshot, ArchiveIdentity } from './piece-record.ts';
import { type PieceRecord, pieceName } from './piece-record.ts';

// Computes from the manifests which parts of the log a backup has, and where a restore can start.

/** A range of the log that a backup lacks, with its commit times as far as they are known. */
export interface ArchiveFault {
  /** The first log index that is lost. */
  readonly from: number;
  /** The last lost index; null if everything after `from` is lost. */
  readonly to: number | null;
  readonly after: string | null;
  readonly until: string | null;
  readonly what: string;
}

/** A segment in the store's listing. `record` is its manifest, or null if that is damaged. */
export interface ListedPiece {
  readonly first: number;
  readonly record: PieceRecord | null;
}

export interface ArchivePlan {
  /** The segments with a readable manifest, in log order. */
  readonly pieces: readonly PieceRecord[];
  readonly faults: readonly ArchiveFault[];
}

/** Sorts the segments, and reports overlaps and unintended gaps between them. */
export function planArchive(
  listed: readonly ListedPiece[],
  { newestPiece, oldestPiece: start }: Pick<ArchiveIdentity, 'newestPiece' | 'oldestPiece'>,
): ArchivePlan {
  const inOrder = listed
    .filter(({ first }) => first >= start)
    .toSorted((left, right) => left.first - right.first);
  const segments = withoutStrays(
    inOrder.flatMap(({ record }) => (record === null ? [] : [record])),
    newestPiece,
  );
  const damaged = inOrder.filter(({ record }) => record === null).map(({ first }) => first);
  const faults: ArchiveFault[] = [];
  let before: PieceRecord | null = null;
  for (const segment of segments) {
    const next = (before?.last ?? start - 1) + 1;
    const isIntendedGap = before !== null && segment.previousLast === before.last;
    if (segment.first !== next && !isIntendedGap)
      faults.push(gap({ start, before, after: segment, damaged }));
    before = segment;
  }
  const newest = Math.max(newestPiece, ...damaged);
  if (newest > (before?.first ?? 0)) faults.push(gap({ start, before, after: null, damaged }));
  return { pieces: segments, faults };
}

/**
 * In S3, the first manifest of a segment can arrive after its writer was replaced, because no
 * condition stops a new object. That segment is ignored if the successor divided the log
 * differently.
 */
function withoutStrays(segments: readonly PieceRecord[], newestPiece: number): PieceRecord[] {
  const withoutEmpty = segments.filter(({ first, last, previousLast }, at) => {
    const follows = at === 0 || segments[at - 1]?.last === previousLast;
    return first <= last || first === newestPiece || follows;
  });
  return withoutEmpty.filter(
    ({ last }, at) => (withoutEmpty[at + 1]?.previousLast ?? last) >= last,
  );
}

function gap(around: {
  readonly start: number;
  readonly before: PieceRecord | null;
  readonly after: PieceRecord | null;
  readonly damaged: readonly number[];
}): ArchiveFault {
  const { before, after, damaged } = around;
  const from = (before?.last ?? around.start - 1) + 1;
  const span = { after: endOf(before), until: after?.earliestCommit ?? null };
  if (after !== null && after.first < from) {
    const what = `${pieceName(after.first)} begins before the piece in front of it ends`;
    return { ...span, from: after.first, to: from - 1, what };
  }
  const to = after === null ? null : after.first - 1;
  const isNamed = damaged.includes(from);
  const what = isNamed ? `${pieceName(from)}.json is damaged` : `${pieceName(from)} is missing`;
  return { ...span, from, to, what };
}

/** The time up to which this segment and the earlier ones contain every commit. */
export function endOf(segment: PieceRecord | null): string | null {
  return segment && (segment.completeUntil ?? segment.latestCommit);
}

/** Groups the segments into contiguous runs, oldest first. */
export function stretchesOf(segments: readonly PieceRecord[]): readonly (readonly PieceRecord[])[] {
  const stretches: PieceRecord[][] = [];
  for (const segment of segments) {
    const last = stretches.at(-1);
    if (last?.at(-1)?.last === segment.first - 1) last.push(segment);
    else stretches.push([segment]);
  }
  return stretches;
}

/**
 * The snapshots from which a restore to `last` can start, best first. Null stands for an empty
 * server. A snapshot may contain more than its index, and must contain nothing after `last`.
 */
export function startsFor(
  last: number,
  segments: readonly PieceRecord[],
  { snapshots, suspicions }: Pick<ArchiveIdentity, 'snapshots' | 'suspicions'>,
): readonly (ArchivedSnapshot | null)[] {
  const stretch = stretchesOf(segments).find((one) => last <= (one.at(-1)?.last ?? 0));
  const first = stretch?.[0]?.first ?? (last === 0 ? 1 : Infinity);
  const oldest = Math.max(first - 1, oldestStartFor(last, suspicions));
  const fitting = snapshots
    .filter(({ index, reachesAtMost }) => oldest <= index && reachesAtMost <= last)
    .toReversed();
  const untrusted = fitting.filter((snapshot) => isSuspect(snapshot, suspicions));
  return [
    ...fitting.filter((snapshot) => !untrusted.includes(snapshot)),
    ...(oldest === 0 ? [null] : []),
    ...untrusted,
  ];
}

/** A period within which any point in time can be restored. */
export interface RestorableSpan {
  /** The approximate start; null for the cluster's bootstrap. */
  readonly since: string | null;
  readonly end: PieceRecord;
}

/** Returns null if no restore can start in this run of segments. */
export function spanOf(
  stretch: readonly PieceRecord[],
  identity: Parameters<typeof startsFor>[2],
): RestorableSpan | null {
  const end = stretch.at(-1);
  // A statement that cannot be replayed does not affect the restore points before it.
  const starts = startsFor(end?.last ?? 0, stretch, { ...identity, suspicions: {} });
  if (end === undefined || starts.length === 0) return null;
  return { since: starts.map((start) => start?.takenAt ?? '').toSorted()[0] || null, end };
}
