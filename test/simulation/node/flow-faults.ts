import type { Random } from '../../../base/random.ts';
import { tables } from '../clients/workloads.ts';
import { pickFrom } from '../kernel/random-streams.ts';
import { slowAlterComment } from '../mysql/sql-text.ts';
import type { SimStatement } from '../mysql/statements.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface FlowFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
  readonly asRoot: (machine: Machine, statements: readonly SimStatement[]) => void;
}

const delaysMs = [40, 80, 150, 300];

/** Appliers that work without errors, and too slowly. A delay lasts until the next one is set. */
const faultsByKind: FaultTable<FlowFaultContext> = {
  'slow-applier': ({ machine, random }) => {
    machine.mysqld.applyDelayUs = 1000 * pickFrom(random, delaysMs);
  },
  'slow-appliers': ({ cluster, random }) => {
    for (const { mysqld } of cluster.machines)
      mysqld.applyDelayUs = 1000 * pickFrom(random, delaysMs);
  },
  'quick-applier': ({ machine }) => {
    machine.mysqld.applyDelayUs = 0;
  },
  'appliers-hang': ({ cluster, forUs }) => {
    const untilUs = cluster.simulation.nowUs + forUs;
    for (const { mysqld } of cluster.machines) mysqld.applierHangsUntilUs = untilUs;
  },
  'long-alter': ({ cluster, random, asRoot }) => {
    const comment = slowAlterComment(random.below(2, 9), Math.round(cluster.simulation.nowUs));
    if (cluster.primary !== null)
      asRoot(cluster.primary, [{ kind: 'alter-table', table: tables.schema, comment }]);
  },
  /** The node is restarted at once, and its server takes so long for its crash recovery. */
  'primary-crashes': ({ cluster: { primary, simulation }, forUs }) => {
    primary?.node?.process.kill('SIGKILL');
    primary?.mysqld.process?.kill('SIGKILL');
    primary?.mysqld.hangDiskUntil(simulation.nowUs + forUs);
  },
};

export const flowFaultKinds: readonly string[] = Object.keys(faultsByKind);

export function strikeFlow(kind: string, context: FlowFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}
