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
  /** Keeps a node down until the others have compacted the entries that it lacks. */
  'long-absence': ({ cluster, machine, forUs }) => {
    if (machine.isHeld) return;
    cluster.hold(machine, 'its machine is off');
    cluster.simulation.after(5_000_000 + forUs, () => cluster.release(machine));
  },
  'snapshots-damaged': ({ cluster, machine }) => {
    const { snapshotDisk } = machine;
    if (!cluster.lastCopy.outlives('snapshots', machine)) return;
    snapshotDisk.wasTampered = true;
    snapshotDisk.damaged = snapshotDisk.held;
  },
};

const cloneFaultsByKind: FaultTable<SnapshotFaultContext> = {
  'snapshot-ordered': ({ machine: { node } }) => {
    node?.process.enter(() => void node.adminPort?.takeSnapshot());
  },
  /** Everywhere, right after a compaction, when the servers have least on their disks. */
  'power-cut-after-compaction': ({ cluster, machine: { raft }, forUs }) => {
    if (raft === null) return;
    const { firstIndex } = raft.status;
    const stop = raft.onChange((status) => {
      if (status.firstIndex === firstIndex) return;
      stop();
      cluster.simulation.after(forUs / 200, () => {
        if (!cluster.isHealed) for (const machine of cluster.machines) machine.cutPower();
      });
    });
  },
};

export const snapshotFaultKinds: readonly string[] = Object.keys(faultsByKind);
export const cloneFaultKinds: readonly string[] = Object.keys(cloneFaultsByKind);

/** Injects a fault that makes a node need a snapshot. Returns false for any other kind. */
export function strikeSnapshots(kind: string, context: SnapshotFaultContext): boolean {
  return strikeOf({ ...faultsByKind, ...cloneFaultsByKind }, kind, context);
}

/** Long enough for commits, and a snapshot that has them. */
const aloneUs = 8_000_000;
/** Long enough for a server to compact its log, and for a witness to follow it. */
const fullDiskUs = 5_000_000;

/**
 * One of two servers is away, and the other commits with the witness. It keeps its log for the
 * absent one until its disk fills up. Then it loses its directory, so that only the witness has
 * those commits. `LastCopy` does not count a witness, so the plan needs `isCopyUnguarded`.
 */
export function loseLoneServer(cluster: SimCluster): void {
  const { machines, primary, simulation } = cluster;
  const absent = machines.find(({ node }) => node?.bridge?.state.kind === 'replica');
  if (primary === null || absent === undefined || !cluster.mayRuin(primary)) return;
  const { snapshotDisk } = primary;
  cluster.hold(absent, 'its machine is off');
  simulation.after(aloneUs, () => {
    snapshotDisk.isFull = true;
  });
  simulation.after(aloneUs + fullDiskUs, () => {
    snapshotDisk.isFull = false;
    if (!cluster.isHealed && cluster.mayRuin(primary)) {
      cluster.hold(primary, 'its folder is emptied');
      primary.emptyDirectory();
      cluster.release(primary);
    }
    cluster.release(absent);
  });
}
