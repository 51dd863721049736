import { bridgeMutations } from './catalogue/bridge.ts';
import { clusterMutations } from './catalogue/cluster.ts';
import { damageMutations } from './catalogue/damage.ts';
import { declaredMutations } from './catalogue/declared.ts';
import { flowMutations } from './catalogue/flow.ts';
import { peopleMutations } from './catalogue/people.ts';
import { proxyMutations } from './catalogue/proxy.ts';
import { raftMembershipMutations } from './catalogue/raft-membership.ts';
import { raftPatienceMutations } from './catalogue/raft-patience.ts';
import { raftReadMutations } from './catalogue/raft-reads.ts';
import { raftReplicationMutations } from './catalogue/raft-replication.ts';
import { raftVoteMutations } from './catalogue/raft-votes.ts';
import { reactionMutations } from './catalogue/reactions.ts';
import { recoveryMutations } from './catalogue/recovery.ts';
import { repairMutations } from './catalogue/repair.ts';
import { snapshotMutations } from './catalogue/snapshots.ts';
import { termProbeMutations } from './catalogue/term-probes.ts';
import { trustMutations } from './catalogue/trust.ts';
import { wiringMutations } from './catalogue/wiring.ts';
import type { Mutation } from './mutation.ts';

/** All mutations, with those of the fast scenario first. */
export const mutations: readonly Mutation[] = [
  ...raftVoteMutations,
  ...raftReplicationMutations,
  ...raftReadMutations,
  ...raftMembershipMutations,
  ...raftPatienceMutations,
  ...bridgeMutations,
  ...recoveryMutations,
  ...proxyMutations,
  ...termProbeMutations,
  ...wiringMutations,
  ...clusterMutations,
  ...peopleMutations,
  ...snapshotMutations,
  ...repairMutations,
  ...damageMutations,
  ...trustMutations,
  ...flowMutations,
  ...reactionMutations,
  ...declaredMutations,
];

export function mutationOf(id: string): Mutation {
  const found = mutations.find((mutation) => mutation.id === id);
  if (found === undefined) throw new RangeError(`no mutation is called ${JSON.stringify(id)}`);
  return found;
}
