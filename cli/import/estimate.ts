import { sizeText } from '../../base/size-text.ts';
import { spanText } from '../../base/span-text.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import { canClone } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';

// How long each way into a cluster takes, at the rates measured on a small host. Pure.

const mebibyte = 1024 * 1024;
const logicalBytesPerSecond = 3e6;
/** For the copy and its verification together. */
const physicalBytesPerSecond = 80e6;
const startSeconds = 60;
/** Two more nodes clone the first, one after the other, at the default rate. */
const seedBytesPerSecond = 20e6;
/** A smaller gain is not worth setting the cluster up again. */
const gainSecondsMin = 600;

export interface EstimatedSource {
  /** The sizes of the rows, and of the rows with their indexes. */
  readonly rowBytes: number;
  readonly fileBytes: number;
  readonly version: string;
  readonly isManaged: boolean;
  readonly isWhole: boolean;
}

export function physicalSeconds(bytes: number, mebibytesPerSecond: number | null = null): number {
  const limit = (mebibytesPerSecond ?? Number.POSITIVE_INFINITY) * mebibyte;
  return startSeconds + bytes / Math.min(physicalBytesPerSecond, limit);
}

/** The lines of `binraft import --check` that compare both ways. */
export function estimateLines(source: EstimatedSource, clusterVersion: string): readonly string[] {
  const { rowBytes, fileBytes, version } = source;
  const span = (seconds: number): string => spanText(1000 * Math.max(1, seconds));
  const logical = rowBytes / logicalBytesPerSecond;
  const own = `this import takes about ${span(logical)} for ${sizeText(fileBytes)}`;
  const obstacle = obstacleOf(source);
  if (obstacle !== null) return [own, `it is the only way, because binraft adopt ${obstacle}`];
  const [first, others] = [physicalSeconds(fileBytes), fileBytes / seedBytesPerSecond];
  const mysql = canClone(version, clusterVersion) ? '' : ` with MySQL ${version}`;
  return [
    own,
    `binraft adopt takes about ${span(first)}, and two more nodes then need ${span(others)}`,
    logical - first - others < gainSecondsMin
      ? 'this import is the better way'
      : `binraft adopt is the better way. It needs a new cluster${mysql}; begin with binraft adopt --check`,
  ];
}

function obstacleOf({ version, isManaged, isWhole }: EstimatedSource): string | null {
  if (/mariadb/i.test(version) || versionNumber(version) < 80_026)
    return 'needs MySQL 8.0.26 or newer';
  if (isManaged) return 'cannot get the files of a managed service';
  return isWhole ? null : 'takes only whole servers';
}
