import type { SnapshotLabel } from '../mysql-bridge/snapshot/core/snapshot-status.ts';
import {
  canRunOn,
  isSuspect,
  oldestStartFor,
} from '../mysql-bridge/snapshot/core/snapshot-trust.ts';
import { startsFor, stretchesOf } from './archive-plan.ts';
import type { Archive } from './archive-state.ts';
import type { ArchiveIdentity } from './piece-record.ts';
import { decodeBefore } from './piece-record.ts';

// Which snapshots an archive gets, and what it may lose. Pure.

const weekMs = 7 * 24 * 3_600_000;

/**
 * When a restore would read more log than a snapshot takes, and once a week. Also after a failed
 * proof, because restores from a new snapshot need none of the objects that may be damaged.
 */
export function isWorthCopying(
  offered: SnapshotLabel & { readonly bytes: number },
  { pieces, identity }: Pick<Archive, 'identity' | 'pieces'>,
  { isAskedFor } = { isAskedFor: false },
): boolean {
  const first = stretchesOf(pieces).at(-1)?.[0]?.first ?? 1;
  const oldest = Math.max(first - 1, oldestStartFor(Infinity, identity.suspicions));
  const isUseful = (one: SnapshotLabel): boolean =>
    one.index >= oldest && !isSuspect(one, identity.suspicions);
  const newest = identity.snapshots.findLast(isUseful);
  if (!isUseful(offered) || newest === undefined) return isUseful(offered);
  if (offered.index <= newest.index) return false;
  const between = pieces.filter(
    (piece) => newest.index < piece.last && piece.first <= offered.index,
  );
  return (
    isAskedFor ||
    identity.proofFailure !== null ||
    between.reduce((sum, { bytes }) => sum + bytes, 0) >= offered.bytes ||
    Date.parse(offered.takenAt) - Date.parse(newest.takenAt) >= weekMs ||
    !canRunOn(newest, offered.mysqlVersion)
  );
}

/**
 * The least that restores every moment from `sinceMs` on: the newest sound snapshot that is surely
 * older, and all behind it. Null: nothing can go.
 */
export function retained(
  { pieces, identity }: Pick<Archive, 'identity' | 'pieces'>,
  sinceMs: number,
): Pick<ArchiveIdentity, 'oldestPiece' | 'snapshots'> | null {
  const isLater = (time: string | null): boolean => time !== null && Date.parse(time) > sinceMs;
  const later = pieces.findIndex(({ latestCommit }) => isLater(latestCommit));
  const reached = (later === -1 ? pieces.at(-1) : pieces[later - 1])?.last ?? 0;
  const base = startsFor(reached, pieces, identity).find(
    (one) => one === null || !isLater(one.takenAt),
  );
  if (!base || isSuspect(base, identity.suspicions)) return null;
  // A piece that begins inside a transaction is read from the one before.
  const oldest = pieces.findLast(
    (piece) =>
      piece.first <= base.index + 1 && decodeBefore(piece)?.settled.index === piece.first - 1,
  );
  const snapshots = identity.snapshots.filter(({ index }) => index >= base.index);
  const oldestPiece = oldest?.first ?? identity.oldestPiece;
  const isSame =
    oldestPiece === identity.oldestPiece && snapshots.length === identity.snapshots.length;
  return isSame ? null : { oldestPiece, snapshots };
}
