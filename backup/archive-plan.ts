import {
  isSuspect,
  oldestStartFor,
} from '../mysql-bridge/replication/snapshot/core/snapshot-trust.ts';
import type { ArchivedSnapshot, ArchiveIdentity } from './piece-record.ts';
import { type PieceRecord, pieceName } from './piece-record.ts';

/** Something that an archive lacks, and when that committed, as far as it is known. */
export interface ArchiveFault {
  /** The first log index that is lost. */
  readonly from: number;
  /** The last one; null: all behind. */
  readonly to: number | null;
  readonly after: string | null;
  readonly until: string | null;
  readonly what: string;
}

/** A file of a manifest, and what it says; null: it is damaged. */
export interface ListedPiece {
  readonly first: number;
  readonly record: PieceRecord | null;
}

export interface ArchivePlan {
  /** Those that can be read, in the order of the log. */
  readonly pieces: readonly PieceRecord[];
  readonly faults: readonly ArchiveFault[];
}

/** Whether the pieces are one range of log indexes without double, or gap that is not meant. */
export function planArchive(
  listed: readonly ListedPiece[],
  { newestPiece, oldestPiece: start }: Pick<ArchiveIdentity, 'newestPiece' | 'oldestPiece'>,
): ArchivePlan {
  const inOrder = listed
    .filter(({ first }) => first >= start)
    .toSorted((left, right) => left.first - right.first);
  const pieces = withoutStrays(
    inOrder.flatMap(({ record }) => (record === null ? [] : [record])),
    newestPiece,
  );
  const damaged = inOrder.filter(({ record }) => record === null).map(({ first }) => first);
  const faults: ArchiveFault[] = [];
  let before: PieceRecord | null = null;
  for (const piece of pieces) {
    const next = (before?.last ?? start - 1) + 1;
    const isAnew = before !== null && piece.previousLast === before.last;
    if (piece.first !== next && !isAnew) faults.push(gap({ start, before, after: piece, damaged }));
    before = piece;
  }
  const newest = Math.max(newestPiece, ...damaged);
  if (newest > (before?.first ?? 0)) faults.push(gap({ start, before, after: null, damaged }));
  return { pieces, faults };
}

/**
 * In S3, the first manifest of a piece can arrive after its writer was replaced, because no
 * condition stops a new object. That piece does not count if the successor went another way.
 */
function withoutStrays(pieces: readonly PieceRecord[], newestPiece: number): PieceRecord[] {
  const withoutEmpty = pieces.filter(({ first, last, previousLast }, at) => {
    const follows = at === 0 || pieces[at - 1]?.last === previousLast;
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

/** Up to when everything is there that a piece and those before it can have. */
export function endOf(piece: PieceRecord | null): string | null {
  return piece && (piece.completeUntil ?? piece.latestCommit);
}

/** Runs of pieces that follow each other, oldest first. */
export function stretchesOf(pieces: readonly PieceRecord[]): readonly (readonly PieceRecord[])[] {
  const stretches: PieceRecord[][] = [];
  for (const piece of pieces) {
    const last = stretches.at(-1);
    if (last?.at(-1)?.last === piece.first - 1) last.push(piece);
    else stretches.push([piece]);
  }
  return stretches;
}

/**
 * What a server may begin from that is to hold the log up to `last`, the best first. Null is an
 * empty server. A snapshot may hold more than its index, and must hold nothing behind `last`.
 */
export function startsFor(
  last: number,
  pieces: readonly PieceRecord[],
  { snapshots, suspicions }: Pick<ArchiveIdentity, 'snapshots' | 'suspicions'>,
): readonly (ArchivedSnapshot | null)[] {
  const stretch = stretchesOf(pieces).find((one) => last <= (one.at(-1)?.last ?? 0));
  const first = stretch?.[0]?.first ?? (last === 0 ? 1 : Infinity);
  const oldest = Math.max(first - 1, oldestStartFor(last, suspicions));
  const fitting = snapshots
    .filter(({ index, reachesAtMost }) => oldest <= index && reachesAtMost <= last)
    .toReversed();
  const suspect = fitting.filter((snapshot) => isSuspect(snapshot, suspicions));
  return [
    ...fitting.filter((snapshot) => !suspect.includes(snapshot)),
    ...(oldest === 0 ? [null] : []),
    ...suspect,
  ];
}

/** Moments that can be restored. */
export interface RestorableSpan {
  /** About; null: since the cluster began. */
  readonly since: string | null;
  readonly end: PieceRecord;
}

/** Null when no server can begin with this stretch. */
export function spanOf(
  stretch: readonly PieceRecord[],
  identity: Parameters<typeof startsFor>[2],
): RestorableSpan | null {
  const end = stretch.at(-1);
  // A statement that cannot be replayed leaves the moments before it restorable.
  const starts = startsFor(end?.last ?? 0, stretch, { ...identity, suspicions: {} });
  if (end === undefined || starts.length === 0) return null;
  return { since: starts.map((start) => start?.takenAt ?? '').toSorted()[0] || null, end };
}
