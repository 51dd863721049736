import { dataRules } from '../../mysql-bridge/consistency/repair/core/data-states.ts';
import type {
  PeerServer,
  RepairPeer,
} from '../../mysql-bridge/consistency/repair/core/repair-types.ts';
import { isDisputing } from '../../mysql-bridge/consistency/repair/core/verdict.ts';
import { isServerUp } from '../../mysql-bridge/replication/role/core/role-servers.ts';
import { canGiveData } from '../../mysql-bridge/storage/snapshot/core/data-versions.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { ClusterStatus, NodeStatus } from './status/node-status.ts';
import { ranksIn } from './status/rank.ts';
import { canTakeOver, isHealthyStandby, serverHealthOf } from './status/server-health.ts';

/** The state of MySQL on all other members that run it, as repairs on this node need it. */
export function otherServers(
  cluster: ClusterStatus,
  raft: RaftStatus,
  ownVersion: string,
): readonly RepairPeer[] {
  const peers = raft.peers.filter(({ kind }) => kind !== 'witness');
  const ranks = ranksIn(cluster);
  return peers.map(({ id, kind }) => {
    const member = cluster.nodes.find((node) => node.id === id);
    if (member?.kind !== 'reached') return { id, server: null };
    const { status } = member;
    const { mysql, verification } = status;
    const health = { ...serverHealthOf(status), isVoter: kind === 'voter' };
    const server: PeerServer = {
      isUp: isServerUp(mysql.role),
      isPrimary: mysql.role === 'primary',
      rebuild: mysql.rebuild,
      appliedIndex: mysql.appliedIndex,
      replicationStop: mysql.standstill,
      isCompatible: canGiveData(mysql.version, ownVersion),
      data: health.data,
      mayBeDamaged: mysql.isSuspect === true,
      hasUsableData: hasUsableData(status),
      isVoter: health.isVoter,
      canTakeOver: canTakeOver(health),
      isHealthyStandby: isHealthyStandby(health),
      rank: ranks.get(id) ?? ranks.size,
      verifiedIndex: verification?.verifiedIndex ?? 0,
      isDisputing: isDisputing(verification?.disputes ?? [], raft.id),
    };
    return { id, server };
  });
}

/** Whether the node has data that it may run, or gets some without a clone of another node. */
export function hasUsableData(status: NodeStatus): boolean {
  const { role, repair } = status.mysql;
  if (status.raft.isRemoved) return false;
  // An emptied node waits for a log, which a witness that leads may be unable to send.
  if (role === 'undecided' && status.raft.lastIndex === 0) return false;
  if (role !== 'rebuilding') return dataRules[serverHealthOf(status).data].mayLead !== 'no';
  return repair?.state !== 'fetching' || repair.marked?.isKeeping === true;
}
