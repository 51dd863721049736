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

/** A voter that runs an older series than this node and could be the primary now; null if none. */
export function olderThan(cluster: Pick<ClusterStatus, 'nodes'>, node: string): NodeStatus | null {
  const own = reachedOf(cluster).find((status) => status.node === node)?.mysql.version ?? '';
  if (reachedOf(cluster).every(({ mysql }) => ['', own].includes(mysql.version))) return null;
  const older = serversOf(cluster).filter(({ mysql }) => versionOrder(mysql.version, own, 2) < 0);
  const able = older.filter(
    ({ raft, mysql, drain }) =>
      raft.memberKind === 'voter' && mysql.health === 'ok' && drain !== 'stopping',
  );
  return able.find(({ mysql }) => mysql.role === 'replica') ?? able[0] ?? null;
}
