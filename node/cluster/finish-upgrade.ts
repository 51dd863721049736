import { allMembers } from '../../raft/core/membership.ts';
import { leadersOf } from './status/cluster-summary.ts';
import { type ClusterStatus, reachedOf } from './status/node-status.ts';

/** How `binraft upgrade --finish` ended. */
export interface FinishReport {
  readonly outcome: 'finished' | 'refused';
  /** The members if the upgrade is finished, and otherwise why it is not. */
  readonly reason: string;
}

/** An upgrade is finished when every member answers, and runs the asked node's version. Pure. */
export function confirmUpgrade(cluster: ClusterStatus): FinishReport {
  const reached = reachedOf(cluster);
  const [leader] = leadersOf(reached);
  if (leader === undefined) return { outcome: 'refused', reason: 'no leader is elected' };
  const asked = reached.find(({ node }) => node === cluster.askedNode);
  const members = allMembers(leader.raft.membership).map(({ id }) => id);
  const obstacles = members.flatMap((id) => {
    const member = cluster.nodes.find((one) => one.id === id);
    if (member?.kind !== 'reached')
      return `${id} is unreachable${member === undefined ? '' : ` (${member.reason})`}`;
    const { version } = member.status;
    return version === asked?.version
      ? []
      : `${id} runs version ${version}, and ${cluster.askedNode} runs ${asked?.version}`;
  });
  return obstacles.length > 0
    ? { outcome: 'refused', reason: obstacles.join('; ') }
    : { outcome: 'finished', reason: members.join(', ') };
}
