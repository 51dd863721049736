import type { Random } from '../../../base/random.ts';
import { expectDoubt, isInDoubt } from '../checkers/doubts.ts';
import { checkPlannedHandOver } from '../checkers/hand-overs.ts';
import { tables } from '../clients/workloads.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import type { SimStatement } from '../mysql/statements.ts';
import { divergingPrefix } from './data-flaws.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import { changeMembers } from './member-faults.ts';
import type { SimCluster } from './sim-cluster.ts';

interface RepairFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly asRoot: (machine: Machine, statements: readonly SimStatement[]) => void;
}

const watchUs = 100_000;
const changeUs = 90_000;
const changesMax = 160;

const faultsByKind: FaultTable<RepairFaultContext> = {
  'statement-diverges': (context) => void createTable(context, divergingPrefix),
  /** The statement comes before the switchover, during its preparation, or as clients are held. */
  'diverges-in-switchover': (context) => {
    const { cluster, machine, random } = context;
    const diverge = (): void => void createTable(context, divergingPrefix);
    cluster.simulation.after(random.below(0, pickFrom(random, [40_000, 1_000_000])), diverge);
    cluster.simulation.after(20_000, () => void checkPlannedHandOver(cluster, machine));
  },
  /** No round of verification gets a verdict on the table before the switchover is asked for. */
  'diverges-and-keeps-changing': (context) => {
    const { cluster, machine, asRoot } = context;
    const { primary, simulation } = cluster;
    const table = createTable(context, divergingPrefix);
    for (let step = 1; step <= changesMax && primary !== null; step += 1) {
      const change = { kind: 'alter-table', table, comment: `step_${step}` } as const;
      simulation.after(step * changeUs, () => {
        if (cluster.primary === primary && !cluster.isHealed) asRoot(primary, [change]);
      });
    }
    simulation.after(
      (changesMax - 20) * changeUs,
      () => void checkPlannedHandOver(cluster, machine),
    );
  },
  'diverges-before-crash': (context) => {
    const { cluster, random } = context;
    const process = cluster.primary?.mysqld.process;
    createTable(context, divergingPrefix);
    cluster.simulation.after(random.below(0, 3_000_000), () => process?.kill('SIGKILL'));
  },
  'diverges-before-stop': (context) => {
    const node = context.cluster.primary?.node;
    createTable(context, divergingPrefix);
    context.cluster.simulation.after(50_000, () => void node?.close().catch(() => undefined));
  },
  'entry-refused': (context) => {
    context.cluster.refusedTables.add(createTable(context, 'refused_'));
  },
  /** Not while a repair is near: nothing can notice a loss between a comparison and its copy. */
  'row-lost': ({ cluster, machine, random, asRoot }) => {
    const { primary } = cluster;
    if (primary === null || machine.isWitness || !isRepaired(cluster.machines)) return;
    machine.mysqld.flaws = { ...machine.mysqld.flaws, lacksRow: true };
    if (happens(random, 500))
      asRoot(primary, [{ kind: 'alter-table', table: tables.bank, comment: 'indexed' }]);
  },
  /** Root deletes the row with its binlog off, which its node can notice. */
  'unlogged-delete': ({ cluster, machine, asRoot }) => {
    if (cluster.primary === null || !machine.mysqld.isReady || !isRepaired(cluster.machines))
      return;
    machine.mysqld.flaws = { ...machine.mysqld.flaws, lacksRow: true };
    asRoot(machine, [{ kind: 'set-log-bin', isOn: false }]);
    expectDoubt(cluster.simulation, machine);
  },
  /** A false alarm on every host. A primary keeps semisync, because commits would pass there. */
  'harmless-set': ({ cluster, asRoot }) => {
    for (const machine of cluster.machines) {
      asRoot(machine, [{ kind: 'set-log-bin', isOn: false }]);
      if (machine.node?.bridge?.state.kind !== 'replica') continue;
      asRoot(machine, [
        { kind: 'set-global', settings: { semisyncEnabled: false, superReadOnly: false } },
      ]);
    }
  },
  'check-run': ({ machine }) => void machine.node?.adminPort?.check().catch(() => undefined),
  'page-damaged': ({ cluster, machine }) => {
    if (machine.isWitness || cluster.machines.some(({ mysqld }) => mysqld.flaws.isDamaged)) return;
    machine.mysqld.flaws = { ...machine.mysqld.flaws, isDamaged: true };
  },
  'primary-lost-before-copy': (context) => losePrimary(context, false),
  'primary-lost-after-copy': (context) => losePrimary(context, true),
};

export const repairFaultKinds: readonly string[] = Object.keys(faultsByKind);

export function strikeRepair(kind: string, context: RepairFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/** All servers have the same data, none lacks the row, and none is in doubt or awaits a repair. */
export function isRepaired(machines: readonly Machine[]): boolean {
  const servers = machines.filter(({ isWitness }) => !isWitness);
  return (
    resultCount(servers) === 1 &&
    !servers.some(isInDoubt) &&
    servers.every(({ mysqld }) => mysqld.ailments.files === null) &&
    servers.every(
      ({ mysqld, node }) => !mysqld.flaws.lacksRow && node?.bridge?.status.repair.state === 'idle',
    )
  );
}

/** How many different results the diverging statements have left on these servers. */
export function resultCount(servers: readonly Machine[]): number {
  return new Set(servers.map(({ mysqld }) => mysqld.flaws.diverged.join())).size;
}

function createTable({ cluster, asRoot }: RepairFaultContext, prefix: string): string {
  const table = `${prefix}${Math.round(cluster.simulation.nowUs)}`;
  if (cluster.primary !== null) asRoot(cluster.primary, [{ kind: 'create-table', table }]);
  return table;
}

/** The primary's disks are lost during the next reseed, before or after its copy has arrived. */
function losePrimary(context: RepairFaultContext, awaitsCopy: boolean): void {
  const { cluster } = context;
  const { machines, primary } = cluster;
  if (cluster.isHealed) return;
  const isDue = machines.some(({ node, snapshotDisk }) => {
    const request = node?.bridge?.repairs.current.reseedRequest;
    return (
      request &&
      (!awaitsCopy ||
        snapshotDisk.held.some(
          ({ index, takenBy }) => takenBy === request.primary && index >= request.fromIndex,
        ))
    );
  });
  if (isDue && primary !== null) changeMembers('lose-node', { ...context, machine: primary });
  else cluster.simulation.after(watchUs, () => losePrimary(context, awaitsCopy));
}
