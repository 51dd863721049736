import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

const visitUs = 2_000_000;

/**
 * A node that has no space for a clone keeps its old data while only one other member's server
 * runs, and asks for disk space. After the faults, an operator enlarges one disk. The rest must
 * follow.
 */
export function attendSmallDisks(cluster: SimCluster): void {
  const { machines, operator, simulation } = cluster;
  const members = operator.settledNodes ?? machines;
  const servers = members.filter(({ isWitness, ruin }) => !isWitness && ruin === null);
  const waiting = servers.filter(asksForSpace);
  // A server runs until it is marked for a rebuild.
  const running = servers.filter((one) => one.mysqld.mark.text === null || !waiting.includes(one));
  const first = waiting.find((one) => running.filter((other) => other !== one).length < 2);
  if (first !== undefined) {
    simulation.log('operator', `enlarges the disk of ${first.id}`, 'important');
    first.snapshotDisk.isSmall = false;
  } else simulation.after(visitUs, () => attendSmallDisks(cluster));
}

/** A node whose data is older than the log must delete that data without help. */
function asksForSpace({ mysqld, node }: Machine): boolean {
  const advice = node?.bridge?.status.repair.waitsFor ?? '';
  return mysqld.mark.text?.isOutdated !== true && advice.includes('add disk space');
}
