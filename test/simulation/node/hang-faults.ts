import type { Random } from '../../../base/random.ts';
import type { SimProcess } from '../kernel/sim-process.ts';
import type { SimStatement } from '../mysql/statements.ts';
import { aimedFaults } from './aimed-faults.ts';
import { disturbances, leaderFaults, rejections } from './disturbances.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';
import { reviewFaults } from './sim-review.ts';

interface HangFaultContext {
  readonly cluster: SimCluster;
  readonly random: Random;
  readonly forUs: number;
  readonly pause: (process: SimProcess | null, forUs: number) => void;
  asRoot(machine: Machine, statements: readonly SimStatement[]): void;
}

/** A shared cause does not end on all hosts in the same instant. */
const spreadUsMax = 500_000;

/** Hangs that pass, and that no failover or restart would shorten. */
const passing: FaultTable<HangFaultContext> = {
  ...disturbances,
  'pause-all-mysqlds': ({ cluster, forUs, pause }) => {
    for (const machine of cluster.machines)
      pause(machine.mysqld.process, forUs + (machine === cluster.primary ? spreadUsMax : 0));
  },
  'pause-replica-mysqlds': ({ cluster, forUs, pause }) => {
    for (const machine of cluster.machines)
      if (machine !== cluster.primary) pause(machine.mysqld.process, forUs);
  },
  'stopped-replicas': ({ cluster, asRoot }) => {
    for (const machine of cluster.machines)
      if (machine.node?.bridge?.state.kind === 'replica')
        asRoot(machine, [{ kind: 'stop-replica' }]);
  },
  'hang-all-mysqld-disks': ({ cluster, random, forUs }) => {
    for (const { mysqld } of cluster.machines)
      mysqld.hangDiskUntil(cluster.simulation.nowUs + forUs + random.below(0, spreadUsMax));
  },
};

/** Hangs of the primary alone. */
const ofPrimary: FaultTable<HangFaultContext> = {
  ...leaderFaults,
  'hang-primary-commits': ({ cluster: { primary, simulation }, forUs }) =>
    primary?.mysqld.hangCommitsUntil(simulation.nowUs + forUs),
  'hang-primary-disk': ({ cluster: { primary, simulation }, forUs }) =>
    primary?.mysqld.hangDiskUntil(simulation.nowUs + forUs),
  'hang-primary-mysqld': ({ cluster: { primary }, forUs, pause }) =>
    pause(primary?.mysqld.process ?? null, forUs),
};

export const passingHangKinds: readonly string[] = Object.keys(passing);
export const primaryHangKinds: readonly string[] = Object.keys(ofPrimary);

export function strikeHang(kind: string, context: HangFaultContext): boolean {
  return strikeOf(
    { ...passing, ...ofPrimary, ...rejections, ...aimedFaults, ...reviewFaults },
    kind,
    context,
  );
}
