import type { Random } from '../../../base/random.ts';
import { happens, pickFrom } from '../kernel/random-streams.ts';
import type { SimCluster } from './sim-cluster.ts';

/**
 * An operator asks the admin port of any node for a switchover, and the report must be true:
 * a node that is said to serve did accept writes, and a refused switchover did not happen (N11).
 */
export async function switchover(
  cluster: SimCluster,
  random: Random,
  count: (what: string) => void,
): Promise<void> {
  const { simulation } = cluster;
  const port = pickFrom(random, cluster.machines).node?.adminPort ?? null;
  const target = happens(random, 500) ? null : pickFrom(random, cluster.ids);
  if (port === null) return;
  const askedUs = simulation.nowUs;
  const serving = cluster.machines.filter(({ node }) => typeof node?.openTerm === 'number');
  const { report, receipt } = await port.transfer(target);
  count(`switchover ${report.outcome}`);
  if (receipt !== null) count('switchovers forwarded');

  const hasServed = (id: string): boolean =>
    serving.some((machine) => machine.id === id) || (cluster.gateOpenedUs.get(id) ?? -1) >= askedUs;
  if (report.isServing === true && !hasServed(report.to ?? ''))
    simulation.violated('N11', `${report.to} is reported to serve, and has accepted no writes`);
  const atLeader = receipt?.outcome ?? 'not-delivered';
  if (report.outcome === 'refused' && atLeader !== 'refused' && atLeader !== 'not-delivered')
    simulation.violated(
      'N11',
      `a switchover is reported as refused; at the leader it is ${atLeader}`,
    );
}
