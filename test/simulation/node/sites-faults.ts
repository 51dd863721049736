import type { Random } from '../../../base/random.ts';
import type { ZoneTransferEnd } from '../../../node/cluster/zones/zone-transfer.ts';
import { isVoting } from '../../../raft/core/membership.ts';
import { happens } from '../kernel/random-streams.ts';
import { type FaultTable, strikeOf } from './fault-table.ts';
import type { Machine } from './machine.ts';
import type { SimCluster } from './sim-cluster.ts';
import { siteOf } from './sites-plan.ts';

interface SitesFaultContext {
  readonly cluster: SimCluster;
  readonly machine: Machine;
  readonly random: Random;
  readonly forUs: number;
  readonly count: (what: string) => void;
}

const faultsByKind: FaultTable<SitesFaultContext> = {
  /** Half of the commands are interrupted. Commands for both zones may run at the same time. */
  'zone-transfer': ({ cluster, machine, random, count }) => {
    const zone = siteOf(cluster.leader?.id ?? machine.id) === 'east' ? 'west' : 'east';
    const stepsMax = happens(random, 500) ? random.below(1, 7) : Number.POSITIVE_INFINITY;
    void machine.node?.adminPort
      ?.transferToZone(zone, (steps) => steps >= stepsMax || cluster.isHealed)
      .then((end) => count(`zone transfers ${end?.outcome ?? 'interrupted'}`));
  },
  'cut-sites': ({ cluster: { ids, network, simulation }, forUs }) => {
    const links = ids.flatMap((from) => ids.map((to) => ({ from, to })));
    const cut = network.cut(links.filter(({ from, to }) => siteOf(from) !== siteOf(to)));
    simulation.after(forUs, () => cut.lift());
  },
};

export const sitesFaultKinds: readonly string[] = Object.keys(faultsByKind);

/** Carries out a fault of the scenario with two sites; false for any other fault. */
export function strikeSites(kind: string, context: SitesFaultContext): boolean {
  return strikeOf(faultsByKind, kind, context);
}

/**
 * Runs one transfer in the healed cluster, which must complete whatever the earlier ones have
 * left. Poll the returned function, which starts it, and says what is still wrong, or null.
 */
export function lastTransfer(cluster: SimCluster, zone: string): () => string | null {
  let end: ZoneTransferEnd | null = null;
  let asked: Machine['node'] = null;
  return () => {
    // A restart that began before the healing may still end the node, and the command with it.
    if (end === null && !cluster.machines.some(({ node }) => node !== null && node === asked)) {
      asked = cluster.primary?.node ?? null;
      void asked?.adminPort
        ?.transferToZone(zone, () => false)
        .then((result) => {
          end = result;
        });
    }
    if (end?.outcome !== 'complete') return end?.reason ?? 'the transfer has not ended';
    const voters = cluster.operator.settledMembership?.incoming.filter(isVoting) ?? [];
    const isPlaced = voters.every(({ id, kind }) => kind === 'witness' || siteOf(id) === zone);
    return isPlaced && voters.length >= 3 ? null : `the voters are ${voters.map(({ id }) => id)}`;
  };
}
