import type { Membership } from '../../raft/core/membership.ts';
import { hasWorkingServer } from './cluster-summary.ts';
import type { ClusterStatus, NodeStatus } from './node-status.ts';
import { reachedOf } from './node-status.ts';

/**
 * The same cluster once this node is no member: to be judged by `summarize` before anything
 * changes. Pure.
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

/** One that leads hands leadership on before it goes: until then it says how the others are. */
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
