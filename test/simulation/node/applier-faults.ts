import type { Random } from '../../../base/random.ts';
import { tables } from '../clients/workloads.ts';
import { pickFrom } from '../kernel/random-streams.ts';
import { SimSqlError } from '../mysql/fibers.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

interface ApplierFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
}

/**
 * Faults that stop replication while everything else works: readers that hold locks
 * (docs/concepts/failover.md), and statements that only a replica rejects
 * (docs/operating/replication-stopped.md). They affect one server at a time, because if only one
 * server has a transaction, the cluster waits for it.
 */
const faultsByKind: FaultTable<ApplierFaultContext> = {
  'endless-reader': readForEver,
  /** Three kinds of applier errors: a transient one, a missing installation, and diverged data. */
  'applier-waits': (context) =>
    standStill(context, { number: 1037, message: 'Out of memory; restart server and try again' }),
  'server-lacks': (context) =>
    standStill(context, { number: 1273, message: "Unknown collation: 'one_of_the_primary'" }),
  'data-differs': ({ cluster, machine }) => {
    if (mayStandStill(cluster, machine)) {
      machine.mysqld.breakApplier(new SimSqlError(1032, "Can't find record in 'any'"), 'data');
    }
  },
};

export const applierFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Injects an applier fault. Returns false for any other kind. */
export function strikeApplier(kind: string, context: ApplierFaultContext): boolean {
  const { cluster, machine, random } = context;
  // A primary applies nothing.
  const followers = cluster.machines.filter((one) => one !== cluster.primary && !one.isWitness);
  const isAtPrimary = machine === cluster.primary && followers.length > 0;
  const victim = isAtPrimary ? pickFrom(random, followers) : machine;
  return strikeOf(faultsByKind, kind, { ...context, machine: victim });
}

/** Opens a transaction on the server's socket that reads a table, and never ends by itself. */
function readForEver({ cluster, machine, random }: ApplierFaultContext): void {
  const { mysqld } = machine;
  if (!mysqld.isReady) return;
  const table = pickFrom(random, [tables.schema, tables.bank]);
  const statements = [{ kind: 'begin' }, { kind: 'scan', table }] as const;
  let next = 0;
  const ask = (): void => {
    const statement = statements[next];
    next += 1;
    if (statement !== undefined) mysqld.ask(session, statement);
  };
  const session = mysqld.openSession({
    connected: () => cluster.simulation.after(10, ask),
    answer: () => cluster.simulation.after(10, ask),
    closed: () => undefined,
  });
  cluster.readers.push(() => mysqld.closeSession(session));
}

function standStill(
  { cluster, machine, forUs }: ApplierFaultContext,
  { number, message }: { readonly number: number; readonly message: string },
): void {
  if (!mayStandStill(cluster, machine)) return;
  machine.mysqld.breakApplier(new SimSqlError(number, message), 'machine');
  cluster.simulation.after(forUs, () => machine.mysqld.repairApplier());
}

function mayStandStill(cluster: SimCluster, victim: Machine): boolean {
  const { mysqld } = victim;
  return (
    cluster.machines.every((machine) => machine.isWitness || machine.mysqld.canApply) &&
    (mysqld.replayed === null || mysqld.isReplayComplete) &&
    cluster.lastCopy.outlives('lineage', victim)
  );
}
