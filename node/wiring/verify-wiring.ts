import { RebuildHistory } from '../../mysql-bridge/consistency/repair/rebuild-history.ts';
import { Verification } from '../../mysql-bridge/consistency/verify/verification.ts';
import type { VerificationParts } from '../../mysql-bridge/consistency/verify/verification-parts.ts';
import { VerificationState } from '../../mysql-bridge/consistency/verify/verification-state.ts';
import type { VerifiedPeer } from '../../mysql-bridge/consistency/verify/verification-status.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import { otherServers } from '../cluster/other-servers.ts';
import type { ClusterStatus, NodeStatus } from '../cluster/status/node-status.ts';
import { isFitForComparisons, serverHealthOf } from '../cluster/status/server-health.ts';
import { dataPath } from '../directory/layout.ts';
import type { World } from '../world.ts';

export interface VerifyWiring extends Omit<VerificationParts, 'otherServers' | 'peers'> {
  readonly cluster: (awaited?: readonly string[]) => Promise<ClusterStatus>;
}

export interface RepairFiles {
  readonly saved: VerificationState;
  readonly rebuilds: RebuildHistory;
}

export function repairFiles({ stateFile }: World, dataDirectory: string): RepairFiles {
  return {
    saved: new VerificationState(stateFile(dataPath(dataDirectory, 'verification'))),
    rebuilds: new RebuildHistory(stateFile(dataPath(dataDirectory, 'rebuildHistory'))),
  };
}

export function buildVerification(wiring: VerifyWiring): Verification {
  const { cluster, mysqlVersion, raft } = wiring;
  return new Verification({
    ...wiring,
    otherServers: async () => otherServers(await cluster(), raft.status, mysqlVersion),
    peers: async (awaited) => verifiedPeers(await cluster(awaited), raft.status),
  });
}

function verifiedPeers({ nodes }: ClusterStatus, raft: RaftStatus): readonly VerifiedPeer[] {
  const servers = raft.peers.filter(({ kind }) => kind !== 'witness');
  return servers.map(({ id }) => {
    const member = nodes.find((node) => node.id === id);
    return { id, reported: member?.kind === 'reached' ? reportOf(member.status) : null };
  });
}

function reportOf(status: NodeStatus): VerifiedPeer['reported'] {
  const { mysql, verification } = status;
  // A node in degraded mode answers, but has no MySQL.
  if (verification === undefined || mysql.version === '') return null;
  const { role, appliedIndex } = mysql;
  return {
    role,
    appliedIndex,
    verification,
    mysqlVersion: mysql.version,
    isCurrent: isFitForComparisons(serverHealthOf(status)),
  };
}
