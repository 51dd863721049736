import type { ClusterStatus, NodeStatus } from '../../cluster/status/node-status.ts';
import { Verification } from '../../mysql-bridge/verify/verification.ts';
import type { VerificationParts } from '../../mysql-bridge/verify/verification-parts.ts';
import type { VerifiedPeer } from '../../mysql-bridge/verify/verification-status.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import { dataPath } from '../directory/layout.ts';
import type { NodeSnapshots } from './snapshot-wiring.ts';

/** A comparison waits only a few seconds for a replica to catch up. */
const behindSecondsMax = 2;

export interface VerifyWiring
  extends Omit<VerificationParts, 'notePath' | 'origin' | 'peers' | 'snapshots'> {
  readonly dataDirectory: string;
  readonly snapshots: NodeSnapshots;
  readonly cluster: () => Promise<ClusterStatus>;
}

export function buildVerification(wiring: VerifyWiring): Verification {
  const { cluster, dataDirectory, raft, snapshots } = wiring;
  return new Verification({
    ...wiring,
    snapshots: snapshots.keeper,
    origin: () => snapshots.shelf.origin(),
    notePath: dataPath(dataDirectory, 'verification'),
    peers: async () => verifiedPeers(await cluster(), raft.status),
  });
}

function verifiedPeers({ nodes }: ClusterStatus, raft: RaftStatus): readonly VerifiedPeer[] {
  const servers = raft.peers.filter(({ kind }) => kind !== 'witness');
  return servers.map(({ id }) => {
    const member = nodes.find((node) => node.id === id);
    // A node in degraded mode answers, but has no MySQL and so no version of it.
    const hasServer = member?.kind === 'reached' && member.status.mysql.version !== '';
    return { id, told: hasServer ? toldOf(member.status) : null };
  });
}

function toldOf({ mysql, verification }: NodeStatus): VerifiedPeer['told'] {
  const { role, appliedIndex, standstill, takeOverSeconds = 0 } = mysql;
  const isStuck = Boolean(standstill);
  return {
    role,
    appliedIndex,
    isStuck,
    verification,
    mysqlVersion: mysql.version,
    isCurrent: role === 'replica' && !isStuck && takeOverSeconds <= behindSecondsMax,
  };
}
