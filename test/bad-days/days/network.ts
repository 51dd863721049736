import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import type { FaultyLink } from '../../../cli/fault-test/nemesis/site.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { SlowedProcesses } from '../../support/slowed-processes.ts';
import type { Day } from '../day.ts';
import type { Scene } from '../scene.ts';
import type { Cluster } from '../systems/cluster.ts';
import type { Host } from '../systems/system.ts';
import { type Allowance, readWriteClients } from '../verdict.ts';
import {
  failover,
  noMajority,
  onCluster,
  processesOf,
  readWritePause,
  successorOf,
} from './common.ts';

// Trouble between the nodes. Clients reach every host throughout.

const refusedLogins: Allowance = {
  clients: ['logins'],
  errors: 9,
  reason: 'a node without a majority refuses new sessions',
};

const lostPrimary: Allowance = {
  ...failover,
  clients: readWriteClients,
  reason: 'a primary without a majority is replaced, and its sessions end',
  isByDesign: true,
};

export const networkDays: readonly Day[] = [
  {
    name: 'network-hiccup',
    story: 'The network between the nodes drops everything for 2 s',
    allowances: [noMajority(3), lateReturn(4.5)],
    trouble: onCluster(({ hosts }, cluster) => drop(cluster, links(hosts, hosts), 2000)),
  },
  {
    name: 'network-outage',
    story: 'The same for 6 s',
    allowances: [noMajority(7), lateReturn(9), refusedLogins],
    trouble: onCluster(({ hosts }, cluster) => drop(cluster, links(hosts, hosts), 6000)),
  },
  {
    name: 'broken-link',
    story:
      'For 6 s, one replica reaches the other one but not the primary ([Cloudflare, 2020][cloudflare])',
    allowances: [behindBadLink(9)],
    trouble: onCluster(({ primary, farReplica }, cluster) =>
      drop(cluster, bothWays(primary, [farReplica]), 6000),
    ),
  },
  {
    name: 'lossy-replica',
    story: 'The links of one replica lose 55% of their packets for 8 s ([Galera][galera-loss])',
    // After an outage, a reader can remain on any replica, and so behind one of these links.
    setup: {},
    allowances: [behindBadLink(17)],
    trouble: onCluster(({ hosts, farReplica }, cluster) => {
      const lossy = bothWays(farReplica, hosts).map((link) => ({ ...link, lostPermille: 550 }));
      return drop(cluster, lossy, 8000);
    }),
  },
  {
    name: 'primary-cut-off',
    story:
      'The primary is cut off from the other nodes for 6 s, but not from its clients ([GitHub, 2018][github-2018])',
    allowances: [lostPrimary, failover, cutOffSessions(9), lateRefusal(7)],
    trouble: onCluster((scene, cluster) => cutOffPrimary(scene, cluster, 6000)),
  },
  {
    name: 'overloaded-partition',
    story: 'The primary is cut off for 12 s, while every host stalls for 0.6 s of each 1.5 s',
    // Nodes remember stalls and elections for a while, so those of other days would count too.
    setup: {},
    allowances: [lostPrimary, failover, cutOffSessions(17), lateRefusal(9)],
    async trouble(scene) {
      for (const host of scene.hosts) {
        scene.use(new SlowedProcesses(processesOf(host), { runMs: 900, pauseMs: 600 }));
        await delay(200);
      }
      if (scene.cluster === null) return await delay(12_000, 'only the stalls affect it');
      return await cutOffPrimary(scene, scene.cluster, 12_000);
    },
  },
];

/** Consensus explains the outage and an election after it, which takes a second at most. */
function lateReturn(seconds: number): Allowance {
  return readWritePause(seconds, 'the pause goes on after the network is back');
}

/** That replica may also refuse a login, or give up its one session of a kind. */
function behindBadLink(seconds: number): Allowance {
  const reason =
    'sessions that this replica forwards wait or end, and others wait for the rows that they have locked';
  return { ...readWritePause(seconds, reason), errors: 1 };
}

function cutOffSessions(seconds: number): Allowance {
  return readWritePause(seconds, 'clients of the node that is cut off wait for it');
}

/** A reader that has lost its replica may try the node that is cut off next. */
function lateRefusal(seconds: number): Allowance {
  const reason = 'that node refuses new sessions only after about 5 s';
  return { clients: ['replica readers'], pauseMs: seconds * 1000, reason };
}

/** One successor must take over while the links are still cut, and stay the primary. */
async function cutOffPrimary(
  { hosts, primary }: Scene,
  cluster: Cluster,
  ms: number,
): Promise<string> {
  const [dropped, successor] = await Promise.all([
    drop(cluster, bothWays(primary, hosts), ms),
    successorOf(primary, cluster, ms),
  ]);
  assert((await servingLeader(cluster)).term === successor.term, 'there is only one failover');
  return `${dropped}; ${successor.id} took over`;
}

function links(senders: readonly Host[], receivers: readonly Host[]): FaultyLink[] {
  const cut = { traffic: 'everything', lostPermille: 1000, delayMs: 0 } as const;
  return senders.flatMap(({ id: from }) =>
    receivers.filter(({ id }) => id !== from).map(({ id: to }) => ({ ...cut, from, to })),
  );
}

function bothWays(host: Host, others: readonly Host[]): FaultyLink[] {
  return [...links([host], others), ...links(others, [host])];
}

async function drop(
  { network }: Cluster,
  faults: readonly FaultyLink[],
  ms: number,
): Promise<string> {
  await network.apply(faults);
  try {
    const [proofs] = await Promise.all([network.prove(), delay(ms)]);
    // Two replicas may send each other nothing that a lossy link could drop.
    const proof = proofs.find(({ confirmed }) => confirmed);
    const areCut = proofs.every(({ link, confirmed }) => confirmed || link.lostPermille < 1000);
    assert(proof !== undefined && areCut, 'the links drop packets');
    return `from ${proof.link.from} to ${proof.link.to}: ${proof.evidence}`;
  } finally {
    await network.apply([]);
  }
}
