import type { Membership } from '../../../raft/core/membership.ts';
import { hasWorkingServer } from './cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from './node-status.ts';
import { reachedOf } from './node-status.ts';

/**
 * The cluster as it would be without this member, so that `summarize` can assess a removal in
 * advance. Pure.
 */
export function withoutMember(cluster: ClusterStatus, id: string): ClusterStatus {
  return {
    ...cluster,
    nodes: cluster.nodes
      .filter((member) => member.id !== id || isLeader(member))
      .map((member) =>
        member.kind === 'reached' ? { ...member, status: without(member.status, id) } : member,
      ),
  };
}

/** Whether no other node has a MySQL that could be the primary, or be copied. */
export function hasLastServer(cluster: ClusterStatus, id: string): boolean {
  const servers = reachedOf(cluster).filter(hasWorkingServer);
  return servers.length === 1 && servers[0]?.node === id;
}

/**
 * A leader that is removed transfers leadership first. Until then its view of the others counts.
 */
function isLeader(member: ClusterStatus['nodes'][number]): boolean {
  return member.kind === 'reached' && member.status.raft.role === 'leader';
}

function without(status: NodeStatus, id: string): NodeStatus {
  const { incoming, outgoing } = status.raft.membership;
  const left = (members: Membership['incoming']): Membership['incoming'] =>
    members.filter((member) => member.id !== id);
  const membership = { incoming: left(incoming), outgoing: left(outgoing) };
  return { ...status, raft: { ...status.raft, membership } };
}
