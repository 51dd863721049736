import type { ClusterStatus, NodeStatus } from './node-status.ts';
import { reachedOf } from './node-status.ts';

// MySQL replicates from an older series to a newer one, never back: the oldest must lead. Pure.

/** Below 0 when the left one is older. `depth` 2 compares series, such as 8.4; 3 releases. */
export function versionOrder(left: string, right: string, depth: 2 | 3): number {
  const [one, other] = [left, right].map((version) => version.split(/[.-]/, depth).join('.'));
  return (one ?? '').localeCompare(other ?? '', 'en', { numeric: true });
}

/** The reachable members that run MySQL, oldest version first. */
export function serversOf(cluster: Pick<ClusterStatus, 'nodes'>): readonly NodeStatus[] {
  return reachedOf(cluster)
    .filter(({ raft, mysql }) => mysql.version !== '' && !raft.isRemoved)
    .toSorted((left, right) => versionOrder(left.mysql.version, right.mysql.version, 3));
}
