import type { FaultTable } from './fault-table.ts';
import { strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface SnapshotFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly forUs: number;
}

const faultsByKind: FaultTable<SnapshotFaultContext> = {
  /** For so long that the others compact what it lacks. */
  'long-absence': ({ cluster, machine, forUs }) => {
    if (cluster.machines.some(({ isHeld }) => isHeld)) return;
    cluster.hold(machine, 'its machine is off');
    cluster.simulation.after(5_000_000 + forUs, () => cluster.release(machine));
  },
  'snapshots-damaged': ({ cluster, machine }) => {
    const { shelf } = machine;
    if (!cluster.lastCopy.outlives('snapshots', machine)) return;
    shelf.wasTampered = true;
    shelf.damaged = shelf.held;
  },
};

export const snapshotFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Carries out what makes a node need a snapshot; false for any other fault. */
export function strikeSnapshots(kind: string, context: SnapshotFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}
