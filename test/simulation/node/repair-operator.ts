import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';
import { contentOf } from './sim-copy.ts';

const visitUs = 10_000_000;

/** After the faults, an operator makes the two decisions that nodes cannot make, and no others. */
export function attendRepairs(cluster: SimCluster): void {
  const servers = cluster.machines.filter(({ isWitness, ruin }) => !isWitness && ruin === null);
  // As `binraft replay`, if no intact copy of the statement's result is left.
  for (const table of cluster.refusedTables) {
    if (!servers.some((machine) => hasIntactTable(machine, table)))
      cluster.refusedTables.delete(table);
  }
  // As `binraft repair --keep`, with a node that has the row.
  const { primary } = cluster;
  const kept = servers.find(({ mysqld }) => !mysqld.flaws.lacksRow);
  if (primary?.mysqld.flaws.lacksRow) void primary.node?.transfer(kept?.id ?? null);
  else if (servers.some(({ mysqld }) => mysqld.flaws.lacksRow))
    primary?.node?.adminPort?.keep(primary.id).catch(() => undefined);
  cluster.simulation.after(visitUs, () => attendRepairs(cluster));
}

function hasIntactTable({ mysqld, node, snapshotDisk }: Machine, table: string): boolean {
  const request = node?.bridge?.repairs.current.reseedRequest;
  const seeds = snapshotDisk.copies.filter(({ takenBy }) => takenBy === request?.primary);
  const own = mysqld.flaws.isDamaged ? undefined : mysqld.program?.disk.engine;
  const engines = [own, ...seeds.map((manifest) => contentOf(manifest)?.engine)];
  return engines.some((engine) => engine?.tables.some(({ name }) => name === table));
}
