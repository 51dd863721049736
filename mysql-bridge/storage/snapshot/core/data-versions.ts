// The rule for which MySQL version can give its data to which.

/** These releases of 8.0 changed the redo log, and cannot recover a copy of an earlier one. */
const redoChanges: readonly number[] = [29, 30];
/** Before this release of 8.0, MySQL clones only a server of exactly its own version. */
const firstToCloneOthers = 37;

interface PatchRelease {
  readonly series: string;
  readonly patch: number;
}

/**
 * Whether a clone, a snapshot or a backup of version `from` can run on version `to`. A copy starts
 * with crash recovery, which needs the same series, the same redo log, and no older a release.
 */
export function canGiveData(from: string, to: string): boolean {
  const [giver, taker] = [releaseOf(from), releaseOf(to)];
  if (giver === null || taker === null) return false;
  const isSameSeries = giver.series === taker.series;
  return isSameSeries && giver.patch <= taker.patch && taker.patch <= newestTaker(giver);
}

/** Whether the data can come as a clone. If not, the giver must take a snapshot first. */
export function canClone(from: string, to: string): boolean {
  const giver = releaseOf(from);
  if (giver === null || !canGiveData(from, to)) return false;
  return giver.series !== '8.0' || giver.patch >= firstToCloneOthers || canGiveData(to, from);
}

/** Names the versions to which one of these can give data, as in "MySQL 8.4.5 or a later 8.4". */
export function takersText(givers: readonly string[]): string {
  const isCovered = (one: string): boolean =>
    givers.some((other) => canGiveData(other, one) && !canGiveData(one, other));
  const oldest = givers.filter((one) => !isCovered(one)).flatMap((one) => releaseOf(one) ?? []);
  return `MySQL ${[...new Set(oldest.map(rangeText))].join(', or ')}`;
}

function rangeText(giver: PatchRelease): string {
  const { series } = giver;
  const [own, newest] = [`${series}.${giver.patch}`, newestTaker(giver)];
  if (newest === giver.patch) return own;
  return Number.isFinite(newest) ? `${own} to ${series}.${newest}` : `${own} or a later ${series}`;
}

/** Patch level 0 of 8.0 stands for data of which only the series is known. */
function newestTaker(giver: PatchRelease): number {
  const changes = giver.series === '8.0' && giver.patch > 0 ? redoChanges : [];
  return (changes.find((patch) => patch > giver.patch) ?? Number.POSITIVE_INFINITY) - 1;
}

function releaseOf(version: string): PatchRelease | null {
  const [, series, patch] = /^(\d+\.\d+)\.(\d+)/.exec(version) ?? [];
  return series === undefined ? null : { series, patch: Number(patch) };
}
