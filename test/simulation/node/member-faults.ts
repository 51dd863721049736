import type { Random } from '../../../base/random.ts';
import { pickFrom } from '../kernel/random-streams.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface MemberFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
}

/**
 * Changes of members (HAZARDS N9, N10), each asked of the leader of that moment. The operator
 * refuses what would leave too few; Raft refuses the rest.
 */
const faultsByKind: FaultTable<MemberFaultContext> = {
  'member-add': ({ cluster }) => cluster.operator.add('voter'),
  'member-witness': ({ cluster }) => cluster.operator.add('witness'),
  'member-remove': ({ cluster, machine }) => {
    if (cluster.lastCopy.risk('machine', machine)) cluster.operator.remove([machine.id]);
  },
  'member-shrink': ({ cluster, machine, random }) => {
    const second = pickFrom(random, cluster.machines);
    if (cluster.lastCopy.risk('machine', machine, second))
      cluster.operator.remove([machine.id, second.id]);
  },
  'member-swap': ({ cluster, machine }) => {
    if (cluster.lastCopy.risk('machine', machine)) cluster.operator.swap(machine.id);
  },
  'member-replace': ({ cluster, machine }) => {
    if (cluster.lastCopy.risk('machine', machine)) cluster.operator.replace(machine.id);
  },
  'lose-node': ({ cluster, machine }) => {
    if (hasBegunBeside(machine, cluster) && cluster.mayRuin(machine)) machine.loseDisks();
  },
};

export const memberFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Injects a membership change. Returns false for any other kind. */
export function changeMembers(kind: string, context: MemberFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/**
 * Whether the cluster has bootstrapped on another machine than the lost one. Until then it needs
 * every member, because there is no leader to replace one.
 */
function hasBegunBeside(lost: Machine, { machines }: SimCluster): boolean {
  return machines.some((machine) => machine !== lost && machine.disk.content.lastIndex > 0);
}
