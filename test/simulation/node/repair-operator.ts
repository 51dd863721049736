import { mayReseed } from '../../../mysql-bridge/consistency/repair/core/verdict.ts';
import { isInDoubt } from '../checkers/doubts.ts';
import type { Machine } from './machine.ts';
import { resultCount } from './repair-faults.ts';
import type { SimCluster } from './sim-cluster.ts';
import { contentOf } from './sim-copy.ts';

const visitUs = 10_000_000;

/** After the faults, an operator makes the decisions that nodes cannot make, and no others. */
export function attendRepairs(cluster: SimCluster): void {
  const servers = cluster.machines.filter(({ isWitness, ruin }) => !isWitness && ruin === null);
  // As `binraft replay`, if no intact copy of the statement's result is left.
  for (const table of cluster.refusedTables) {
    if (!servers.some((machine) => hasIntactTable(machine, table)))
      cluster.refusedTables.delete(table);
  }
  const differ = resultCount(servers) > 1 || servers.some(({ mysqld }) => mysqld.flaws.lacksRow);
  if (needsChoice(servers) || (differ && servers.some(isAskedAfterStatement)))
    keepRow(cluster, servers);
  cluster.simulation.after(visitUs, () => attendRepairs(cluster));
}

/** Servers that do not doubt their own data must repair one that does without help. */
function needsChoice(servers: readonly Machine[]): boolean {
  const lacking = servers.filter(({ mysqld }) => mysqld.flaws.lacksRow);
  return lacking.length > 0 && (!lacking.every(isInDoubt) || servers.every(isInDoubt));
}

/** A statement may have left only the primary, or a former one, with the right data. */
function isAskedAfterStatement({ node }: Machine): boolean {
  const disputes = node?.verification?.status.disputes ?? [];
  return disputes.some((dispute) => !mayReseed([dispute]) && !dispute.isInDoubt);
}

/** As `binraft repair --keep`, with a node that has the row. */
function keepRow(cluster: SimCluster, servers: readonly Machine[]): void {
  const { primary } = cluster;
  cluster.hasChosen = true;
  const kept = servers.find(({ mysqld }) => !mysqld.flaws.lacksRow);
  if (primary?.mysqld.flaws.lacksRow) void primary.node?.transfer(kept?.id ?? null);
  else primary?.node?.adminPort?.keep(primary.id).catch(() => undefined);
}

function hasIntactTable({ mysqld, node, snapshotDisk }: Machine, table: string): boolean {
  const request = node?.bridge?.repairs.current.reseedRequest;
  const seeds = snapshotDisk.copies.filter(({ takenBy }) => takenBy === request?.primary);
  const own = mysqld.flaws.isDamaged ? undefined : mysqld.program?.disk.engine;
  const engines = [own, ...seeds.map((manifest) => contentOf(manifest)?.engine)];
  return engines.some((engine) => engine?.tables.some(({ name }) => name === table));
}
