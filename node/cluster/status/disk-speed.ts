import { busyBytesPerSecondMin } from '../../../mysql-bridge/server/disk/read-meter.ts';
import { commandContextOf } from './command-context.ts';
import type { DiskSyncTimes, NodeStatus } from './node-status.ts';
import { type Problem, problemOf } from './problems.ts';

/** A disk that syncs faster than this is never slow, however fast the others are. */
const slowMsMin = 50;
const slowFactor = 5;

/**
 * The nodes on which every recent sync took several times as long as a typical sync on another
 * node, and whose own load does not explain that. Single slow syncs do not count, and nodes that
 * are all slow together are not slow. Pure.
 */
export function slowDisks(statuses: readonly NodeStatus[]): readonly NodeStatus[] {
  const all = statuses.flatMap(({ diskSync }) => diskSync ?? []);
  return statuses.filter(
    ({ diskSync: own }) =>
      own && all.some((other) => isSlower(own, other) && !isBusier(own, other)),
  );
}

function isSlower({ minMs }: DiskSyncTimes, other: DiskSyncTimes): boolean {
  return minMs >= Math.max(slowMsMin, slowFactor * other.medianMs);
}

/**
 * A sync waits in the disk's queue behind the node's own work, which would move with the primary.
 * All nodes write the same rows, so writes explain nothing if the other node has as many. Reads
 * always do: equal bytes may be one scan there, and thousands of single pages here.
 */
function isBusier(own: DiskSyncTimes, other: DiskSyncTimes): boolean {
  const { readBytesPerSecond: read = 0, writtenBytesPerSecond: written = 0 } = own;
  const hasMoreWrites = written > (other.writtenBytesPerSecond ?? 0);
  return read + (hasMoreWrites ? written : 0) >= busyBytesPerSecondMin;
}

/** Reports each slow disk beside the figures of the other nodes. */
export function slowDiskProblems(statuses: readonly NodeStatus[]): Problem[] {
  return slowDisks(statuses).map((status) => {
    const others = statuses
      .filter((other) => other !== status && other.diskSync)
      .map((other) => `${syncText(other)} on ${other.node}`);
    const text = `its disk is slow: a sync takes ${syncText(status)}, compared with ${others.join(' and ')}`;
    return problemOf({ code: 'slow-disk', nodes: [status.node], text }, commandContextOf(status));
  });
}

function syncText({ diskSync }: NodeStatus): string {
  const ms = diskSync?.medianMs ?? 0;
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}
