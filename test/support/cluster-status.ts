import type {
  ClusterStatus,
  MemberStatus,
  NodeStatus,
} from '../../node/cluster/status/node-status.ts';
import { membershipOfVoters } from '../../raft/core/membership.ts';
import { logIndex, nodeId } from '../../raft/core/types.ts';
import { nodeStatus } from './node-status.ts';

/** How a node differs from a healthy one. */
export interface NodeChange extends Partial<Omit<NodeStatus, 'raft' | 'mysql'>> {
  readonly raft?: Partial<NodeStatus['raft']>;
  readonly mysql?: Partial<NodeStatus['mysql']>;
  /** The nodes to which it has no Raft connection. */
  readonly cutFrom?: readonly string[];
  readonly clockAheadMs?: number;
}

/**
 * A cluster with one node for each argument, as n1 sees it. n1 is the primary. A string stands for
 * a node that does not answer, and is the reason.
 */
export function clusterWith(...changes: readonly (NodeChange | string)[]): ClusterStatus {
  const ids = changes.map((_, at) => nodeId(`n${at + 1}`));
  const nodes = changes.map((change, at): MemberStatus => {
    const id = nodeId(`n${at + 1}`);
    if (typeof change === 'string')
      return { kind: 'unreachable', id, address: `${id}:7105`, reason: change };
    const { raft, mysql, cutFrom = [], clockAheadMs = 0, ...others } = change;
    const isPrimary = at === 0 && raft?.role === undefined;
    const peers = ids
      .filter((peer) => peer !== id)
      .map((peer) => ({
        id: peer,
        kind: 'voter' as const,
        isCaughtUp: null,
        matchIndex: logIndex(8),
        appliedIndex: logIndex(8),
        isConnected: !cutFrom.includes(peer),
      }));
    const role = isPrimary ? 'leader' : 'follower';
    const status = nodeStatus({
      node: id,
      raft: { id, role, peers, membership: membershipOfVoters(ids), ...raft },
      mysql: { role: isPrimary ? 'primary' : 'replica', ...mysql },
    });
    const proxy = { ...status.proxy, isGateOpen: isPrimary };
    return {
      kind: 'reached',
      id,
      status: { ...status, proxy, uptimeMs: 60_000, drain: 'none', ...others },
      clockAheadMs,
    };
  });
  return { askedNode: 'n1', nodes };
}

/** A node whose syncs all take about this long. */
export function syncing(ms: number): NodeChange {
  return { diskSync: { minMs: ms, medianMs: ms } };
}
