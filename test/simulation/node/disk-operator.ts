import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

const visitUs = 2_000_000;

/**
 * Two nodes that have no space for a clone both keep their old data while only one server runs, and
 * ask for disk space. After the faults, an operator enlarges one disk. The rest must follow.
 */
export function attendSmallDisks(cluster: SimCluster): void {
  const { machines, simulation } = cluster;
  const servers = machines.filter(({ isWitness, ruin }) => !isWitness && ruin === null);
  const waiting = servers.filter(asksForSpace);
  const [first] = waiting;
  if (first !== undefined && servers.length - waiting.length < 2) {
    simulation.log('operator', `enlarges the disk of ${first.id}`, 'important');
    first.snapshotDisk.isSmall = false;
  } else simulation.after(visitUs, () => attendSmallDisks(cluster));
}

/** A node whose data is older than the log must delete that data without help. */
function asksForSpace({ mysqld, node }: Machine): boolean {
  const mark = mysqld.mark.text;
  const advice = node?.bridge?.status.repair.waitsFor ?? '';
  return mark !== null && mark.isOutdated !== true && advice.includes('add disk space');
}
