import type { Random } from '../../../base/random.ts';
import { shuffled } from '../../../cli/fault-test/nemesis/topology.ts';
import type { Direction } from '../kernel/network.ts';
import { emptyDirectory } from './directory-faults.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';

/**
 * The leader is paused, and cut off with the largest minority. The others elect a successor, and
 * then its voters lose their directories. The old leader resumes, and reaches all nodes but its
 * successor: a majority that knows of no later term (HAZARDS H15, H27).
 */
export function emptyBehindLeader(cluster: SimCluster, random: Random, forUs: number): void {
  const { leader, machines, network, simulation } = cluster;
  if (!leader?.node) return;
  const { process } = leader.node;
  const others = shuffled(
    machines.filter((one) => one !== leader),
    random,
  );
  const majority = others.slice(0, Math.floor(machines.length / 2) + 1);
  const minority = [leader, ...others.slice(majority.length)];
  const partition = network.cut(between(minority, majority));
  process.pause();
  simulation.after(random.below(2_000_000, 5_000_000), () => {
    if (cluster.isHealed) return;
    const successors = majority.filter((one) => one === cluster.leader);
    const voters = majority.filter((one) => !successors.includes(one));
    const isolation = network.cut(between(successors, [...minority, ...voters]));
    simulation.after(2_000_000 + forUs, () => isolation.lift());
    for (const machine of voters) {
      emptyDirectory({ cluster, machine, forUs: random.below(1, 300_000) });
      // Its first write and its own connections are ready in either order.
      machine.disk.hangUntil(simulation.nowUs + random.below(0, 800_000));
      const mute = network.cut([{ from: machine.id, to: leader.id }]);
      simulation.after(random.below(0, 600_000), () => mute.lift());
    }
    partition.lift();
    process.resume();
  });
}

function between(left: readonly Machine[], right: readonly Machine[]): readonly Direction[] {
  return left.flatMap((one) =>
    right.flatMap((other) => [
      { from: one.id, to: other.id },
      { from: other.id, to: one.id },
    ]),
  );
}
