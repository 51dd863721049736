import type { OtherServer } from '../mysql-bridge/role/core/rebuild-turn.ts';
import { isServerUp } from '../mysql-bridge/role/core/role-servers.ts';
import type { RaftStatus } from '../raft/raft-api.ts';
import type { ClusterStatus, MySqlStatus } from './status/node-status.ts';

/** The state of MySQL on all other members that run it, for deciding which node may rebuild. */
export function otherServers(cluster: ClusterStatus, raft: RaftStatus): readonly OtherServer[] {
  const peers = raft.peers.filter(({ kind }) => kind !== 'witness');
  return peers.map(({ id }) => {
    const member = cluster.nodes.find((node) => node.id === id);
    if (member?.kind !== 'reached') return { id, server: null };
    return { id, server: serverOf(member.status.mysql) };
  });
}

function serverOf(
  mysql: Partial<MySqlStatus> & Pick<MySqlStatus, 'role' | 'appliedIndex'>,
): OtherServer['server'] {
  const { role, appliedIndex, standstill = null } = mysql;
  return {
    isUp: isServerUp(role),
    isPrimary: role === 'primary',
    // Version 0.1.0a does not report `rebuild`, and rebuilds without asking.
    rebuild: mysql.rebuild ?? (role === 'rebuilding' ? 'under-way' : 'none'),
    appliedIndex,
    standstill,
  };
}
