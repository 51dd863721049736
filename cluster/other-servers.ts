import type {
  PeerServer,
  RepairPeer,
} from '../mysql-bridge/replication/repair/core/repair-types.ts';
import { mayReseed } from '../mysql-bridge/replication/repair/core/verdict.ts';
import { isServerUp } from '../mysql-bridge/replication/role/core/role-servers.ts';
import { canGiveData } from '../mysql-bridge/replication/snapshot/core/data-versions.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import type { ClusterStatus, MySqlStatus, NodeStatus } from './status/node-status.ts';

const rolesWithoutData: readonly string[] = ['backing-off', 'condemning', 'rebuilding'];
/** Writes wait while the next primary catches up. */
const takeOverSecondsMax = 2;
/** On a faulty primary writes wait anyway. */
const failoverSecondsMax = 30;

/** The state of MySQL on all other members that run it, as repairs on this node need it. */
export function otherServers(
  cluster: ClusterStatus,
  raft: RaftStatus,
  ownVersion: string,
): readonly RepairPeer[] {
  const peers = raft.peers.filter(({ kind }) => kind !== 'witness');
  return peers.map(({ id, kind }) => {
    const member = cluster.nodes.find((node) => node.id === id);
    if (member?.kind !== 'reached') return { id, server: null };
    const { status } = member;
    const { mysql, verification } = status;
    // Version 0.1.0a reports neither field, and rebuilds without asking.
    const { rebuild, standstill = null }: Partial<MySqlStatus> = mysql;
    const disputes = verification?.disputes ?? [];
    const server: PeerServer = {
      isUp: isServerUp(mysql.role),
      isPrimary: mysql.role === 'primary',
      rebuild: rebuild ?? (mysql.role === 'rebuilding' ? 'under-way' : 'none'),
      appliedIndex: mysql.appliedIndex,
      replicationStop: standstill,
      isCompatible: canGiveData(mysql.version, ownVersion),
      flaw: flawOf(status),
      isSuspect: mysql.isSuspect === true,
      hasUsableData: hasUsableData(status),
      isVoter: kind === 'voter',
      canTakeOver: kind === 'voter' && canTakeOver(status, takeOverSecondsMax),
      isHealthyStandby: kind === 'voter' && isHealthyStandby(status),
      verifiedIndex: verification?.verifiedIndex ?? null,
      isDisputing: !mayReseed(disputes.filter(({ odd }) => odd.includes(raft.id))),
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
  if (role !== 'rebuilding') return flawOf(status) !== 'unusable';
  return repair?.state !== 'fetching' || repair.marked?.isKeeping === true;
}

function flawOf({ mysql, verification }: NodeStatus): PeerServer['flaw'] {
  // A node in degraded mode answers, but has no MySQL and so no version of it.
  if (mysql.version === '' || mysql.standstill || rolesWithoutData.includes(mysql.role))
    return 'unusable';
  if (mysql.repair?.damage) return 'damaged';
  const isOutvoted = mysql.repair?.cause === 'outvoted';
  return verification?.reseed || verification?.differsIn?.length || isOutvoted ? 'differs' : null;
}

function isHealthyStandby(status: NodeStatus): boolean {
  const { health, isUnwell = false } = status.mysql;
  if (status.space?.level === 'full') return false;
  return health === 'ok' && !isUnwell && canTakeOver(status, failoverSecondsMax);
}

function canTakeOver({ mysql, verification }: NodeStatus, secondsMax: number): boolean {
  const { role, repair, takeOverSeconds = 0 } = mysql;
  const mayLead = repair?.mayLead ?? !verification?.reseed;
  return role === 'replica' && mayLead && takeOverSeconds <= secondsMax;
}
