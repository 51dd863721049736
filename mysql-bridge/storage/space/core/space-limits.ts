// The amounts of free space at which a node acts, and how closely it watches a disk.

const mebibyte = 1024 * 1024;
/** The polls keep up with a disk that fills at 2 GiB/s. */
const bytesPerMsMax = 2 * mebibyte;
const pollMsMin = 20;
const pollMsMax = 1000;

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/**
 * The worst comes first. A switchover to a node that is `nearly-full` would gain only moments. A
 * disk that is `low` could fill between two ordinary polls of the cluster's status.
 */
export const spaceLevels = ['full', 'nearly-full', 'low', 'ample'] as const;
export type SpaceLevel = (typeof spaceLevels)[number];

/** With less free space a disk counts as full. The rest is for reads, and for dropping a table. */
function fullBelowBytes({ totalBytes }: DiskSpace): number {
  const share = Math.max(totalBytes / 1000, 48 * mebibyte);
  return Math.min(share, 1024 * mebibyte, totalBytes / 8);
}

/** Temporary files must leave this much, so that they never cause a refusal of writes. */
export function endBelowBytes(disk: DiskSpace): number {
  return (fullBelowBytes(disk) * 4) / 3;
}

export function levelOf(disk: DiskSpace): SpaceLevel {
  const leftBytes = disk.freeBytes - fullBelowBytes(disk);
  if (leftBytes < 0) return 'full';
  if (leftBytes < fullBelowBytes(disk)) return 'nearly-full';
  return leftBytes < 1024 * mebibyte ? 'low' : 'ample';
}

/** The pause before the free space is read again. */
export function pollPauseMs(marginBytes: number): number {
  return Math.round(Math.min(Math.max(marginBytes / bytesPerMsMax, pollMsMin), pollMsMax));
}

/** The server is inspected each time that a disk has lost this much, so never while it is idle. */
export function inspectionStepBytes(marginBytes: number): number {
  return Math.max(marginBytes / 16, mebibyte);
}
