import { divergingPrefix } from '../node/data-flaws.ts';
import type { Machine } from '../node/machine.ts';
import type { SimCluster } from '../node/sim-cluster.ts';

/** One request at a time, so that a transfer belongs to its request. */
const awaited = new WeakSet<object>();

/**
 * G13: asks the primary for a planned switchover. When Raft begins the transfer, the target must
 * have the primary's result of every statement.
 */
export async function checkPlannedHandOver(cluster: SimCluster, target: Machine): Promise<void> {
  const { primary, simulation } = cluster;
  const node = primary?.node;
  if (!primary || !node?.adminPort || !node.raft || awaited.has(node)) return;
  awaited.add(node);
  let wasTransferring = node.raft.status.isTransferring;
  const unsubscribe = node.raft.onChange(({ isTransferring }) => {
    const isBegun =
      isTransferring && !wasTransferring && node.bridge?.state.kind === 'handing-over';
    wasTransferring = isTransferring;
    if (!isBegun || node.isClosing || node.isInsisting) return;
    const tables = primary.mysqld.program?.disk.engine.tables.map(({ name }) => name) ?? [];
    const other = tables
      .filter((table) => table.startsWith(divergingPrefix))
      .find((table) => resultOf(primary, table) !== resultOf(target, table));
    const text = (): string =>
      `${primary.id} hands over to ${target.id}, which differs in ${other}`;
    simulation.check(other === undefined, 'G13', text);
  });
  const { report } = await node.adminPort.transfer(target.id);
  unsubscribe();
  awaited.delete(node);
  simulation.log(
    'operator',
    `transfer ${target.id}: ${report.outcome}, ${report.reason}`,
    'important',
  );
}

/** What a server has made of the statement that created this table. */
function resultOf({ mysqld }: Machine, table: string): 'none' | 'original' | 'diverged' {
  if (!mysqld.program?.disk.engine.tables.some(({ name }) => name === table)) return 'none';
  return mysqld.flaws.diverged.includes(table) ? 'diverged' : 'original';
}
