import { bytesForSnapshot } from '../../mysql-bridge/replication/snapshot/core/disk-space.ts';
import type { NodeStatus } from './node-status.ts';

/** The size of a node's MySQL without the data that a repair has set aside; 0 if unknown. */
export function dataBytesOf({ disk, snapshots }: NodeStatus): number {
  return Math.max(0, (disk?.mysqlBytes ?? 0) - (snapshots?.setAside?.bytes ?? 0));
}

/** An estimate, which is true if the node does not say. A new snapshot may replace older ones. */
export function hasSnapshotSpace(status: NodeStatus): boolean {
  const { freeBytes = null, isStanding = true, held = [] } = status.snapshots ?? {};
  if (freeBytes === null) return true;
  const replacedBytes = isStanding ? 0 : held.reduce((sum, { bytes }) => sum + bytes, 0);
  return freeBytes + replacedBytes >= bytesForSnapshot(dataBytesOf(status), { isStanding });
}
