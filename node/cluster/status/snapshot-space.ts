import { bytesForSnapshot } from '../../../mysql-bridge/storage/snapshot/core/disk-space.ts';
import type { NodeStatus } from './node-status.ts';

/**
 * The size of a node's MySQL without the data that a repair has set aside. It is infinite until it
 * has been measured.
 */
export function dataBytesOf({ disk, snapshots }: NodeStatus): number {
  if (disk === null) return Number.POSITIVE_INFINITY;
  return Math.max(0, (disk?.mysqlBytes ?? 0) - (snapshots?.setAside?.bytes ?? 0));
}

/**
 * An estimate. It is false until the node has measured its disk, and true for a version that does
 * not report its free space. A new snapshot may replace older ones.
 */
export function hasSnapshotSpace(status: NodeStatus): boolean {
  const { freeBytes, isStanding = true, held = [] } = status.snapshots ?? {};
  if (typeof freeBytes !== 'number') return freeBytes === undefined;
  const replacedBytes = isStanding ? 0 : held.reduce((sum, { bytes }) => sum + bytes, 0);
  return freeBytes + replacedBytes >= bytesForSnapshot(dataBytesOf(status), { isStanding });
}
