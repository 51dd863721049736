import { hasWorkingServer } from './cluster-view.ts';
import { type ClusterStatus, reachedOf } from './node-status.ts';
import { isOutOfService } from './rank.ts';

/** Why this node must not be drained; null if it may. Pure. */
export function drainRefusal(cluster: ClusterStatus, id: string): string | null {
  const statuses = reachedOf(cluster);
  const own = statuses.find(({ node }) => node === id);
  if (!cluster.nodes.some((member) => member.id === id)) return 'it is not a member';
  if (own === undefined) return 'it does not answer';
  const hasOtherServer = statuses.some(
    (other) =>
      other !== own &&
      other.raft.memberKind === 'voter' &&
      hasWorkingServer(other) &&
      !isOutOfService(other),
  );
  return hasOtherServer || isOutOfService(own)
    ? null
    : 'no other voting node with a working MySQL server would be left in service';
}
