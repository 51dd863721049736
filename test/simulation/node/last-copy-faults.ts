import { type Random, SeededRandom } from '../../../base/random.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import { drawFaults, type PlanOverrides, type RunPlan } from '../kernel/scenario.ts';
import type { SimStatement } from '../mysql/statements.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

// Causes that reach all nodes and change no row, and the plans of the scenario `last-copy`.

interface Context {
  readonly cluster: SimCluster;
  readonly random: Random;
  readonly asRoot: (machine: Machine, statements: readonly SimStatement[]) => void;
}

const foreignGtid = GtidSet.parse('eeeeeeee-eeee-eeee-eeee-eeeeeeeeeeee:1');
const outages = ['crash-mid-step', 'crash-mysqld', 'partition', 'power-cut', 'power-cut-all'];

const faultsByKind: FaultTable<Context> = {
  /** Version 0.3.0 leaves this mark after a `SET sql_log_bin`, and the node is then upgraded. */
  'false-alarm-everywhere': (context) =>
    everywhere(context, ({ mysqld, node }) => {
      if (!mysqld.isReady || mysqld.mark.text !== null) return;
      node?.process.kill('SIGKILL');
      mysqld.process?.kill('SIGKILL');
      const atMs = context.cluster.simulation.nowUs / 1000;
      mysqld.mark.write({ reason: 'a binlog was turned off', gtids: '', isFresh: true, atMs });
      mysqld.mark.sync();
    }),
  'errant-gtid-everywhere': (context) =>
    everywhere(context, (machine) =>
      context.asRoot(machine, [{ kind: 'mark-executed', gtids: foreignGtid }]),
    ),
  'reset-everywhere': (context) => {
    context.cluster.lastCopy.mayBeUnplaceable = true;
    everywhere(context, (machine) => context.asRoot(machine, [{ kind: 'reset-binary-logs' }]));
  },
};

export const lastCopyFaultKinds: readonly string[] = Object.keys(faultsByKind);

export function strikeEverywhere(kind: string, context: Context): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/** A script runs on all hosts at once, or on one after the other. */
function everywhere({ cluster, random }: Context, strike: (machine: Machine) => void): void {
  const spreadUs = pickFrom(random, [1_000, 300_000, 3_000_000]);
  for (const machine of cluster.machines.filter(({ isWitness }) => !isWitness))
    cluster.simulation.after(random.below(0, spreadUs), () => strike(machine));
}

/** The log is compacted all the time, so the servers soon have the only copies of the data. */
export function drawLastCopyPlan(seed: number, overrides: PlanOverrides): RunPlan {
  const random = new SeededRandom(seed);
  const nodeCount = overrides.nodeCount ?? pickFrom(random, [3, 3, 3, 5]);
  const faultyMs = overrides.faultyMs ?? 54_000;
  const knobs = {
    delayUsMax: random.below(200, 3_000),
    thinkMs: random.below(300, 2_000),
    hasWitness: happens(random, 200) ? 1 : 0,
    snapshotEveryBytes: 1,
    snapshotsKept: 1,
    snapshotPieceMs: pickFrom(random, [5, 300]),
    isCloning: 1,
  };
  const causes = lastCopyFaultKinds.filter((_, at) => at === seed % lastCopyFaultKinds.length);
  const faults = [causes, outages.filter(() => happens(random, 400))]
    .flatMap((kinds) => drawFaults({ random, kinds, everyMs: 12_000, faultyMs, forMsMax: 9_000 }))
    .toSorted((left, right) => left.atMs - right.atMs);
  return { scenario: 'last-copy', seed, nodeCount, faultyMs, knobs, faults };
}
