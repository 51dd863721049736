import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import { eventually, until } from '../../support/eventually.ts';
import { hangThread } from '../../support/hang-thread.ts';
import { isPaused, kill, killAndAwait, whilePaused } from '../../support/processes.ts';
import { SlowedProcesses } from '../../support/slowed-processes.ts';
import type { Day } from '../day.ts';
import { numberOf } from '../sql.ts';
import type { Host } from '../systems/system.ts';
import { type Allowance, readWriteClients } from '../verdict.ts';
import {
  failover,
  noMajority,
  onCluster,
  pidOf,
  processesOf,
  staysReady,
  successorOf,
  switchOver,
} from './common.ts';

// Hosts and processes that stall, slow down or die.

const endedLockHolder: Allowance = {
  clients: ['rivals'],
  errors: 1,
  reason: 'a session of that replica is ended after 3 s if others wait for its lock',
};

export const hostDays: readonly Day[] = [
  {
    name: 'replicas-stall',
    story: 'The hosts of both replicas stall for 2 s',
    allowances: [noMajority(3.5), stalledReplica(3.5)],
    trouble: onCluster(({ replicas }) => stall(replicas, 2000)),
  },
  {
    name: 'replica-snapshot',
    story: "A snapshot pauses one replica's virtual machine for 5 s ([Patroni][patroni])",
    allowances: [stalledReplica(6.5), endedLockHolder],
    trouble: onCluster(({ farReplica }) => stall([farReplica], 5000)),
  },
  {
    name: 'sluggish-replica',
    story: "For 8 s, one replica's host runs for only 0.1 s of each 1.3 s ([Galera][galera-load])",
    // A transaction or a login takes several round trips, and each may meet a stall.
    allowances: [
      { ...stalledReplica(3), clients: ['replica readers'] },
      { ...stalledReplica(7), clients: readWriteClients },
    ],
    trouble: onCluster(({ farReplica }) => throttle([farReplica], { runMs: 100, pauseMs: 1200 })),
  },
  {
    name: 'throttled-processors',
    story: 'For 8 s, every host runs for only 20 ms of each 100 ms, as under a CPU quota',
    trouble: ({ hosts }) => throttle(hosts, { runMs: 20, pauseMs: 80 }),
  },
  {
    name: 'log-reader-hangs',
    story:
      "The pipes of the nodes' standard output are full, and a switchover makes every node log",
    trouble: onCluster(async (scene, cluster) => {
      for (const { logPipe } of cluster.nodes) scene.use(await logPipe.clog());
      const switchover = await switchOver(scene);
      await staysReady(scene, 2000);
      return `the pipes are full; ${switchover}`;
    }),
  },
  {
    name: 'dump-thread-hangs',
    story: "The thread that sends the primary's binlog to its node hangs",
    allowances: [
      failover,
      { pauseMs: 13_000, reason: 'commits wait until the primary is replaced' },
    ],
    trouble: onCluster(async (scene, cluster) => {
      const thread = await numberOf(
        await scene.root(),
        "SELECT thread_os_id FROM performance_schema.threads WHERE processlist_command LIKE 'Binlog Dump%'",
      );
      scene.use(await hangThread(thread));
      const { id } = await successorOf(scene.primary, cluster, 20_000);
      return `thread ${thread} hung, and ${id} took over`;
    }),
  },
  {
    name: 'everything-crashes',
    story:
      'All processes on all hosts are killed at once, and start again ([Galera][galera-restart])',
    isHeavy: true,
    allowances: [
      {
        errors: 225,
        pauseMs: 20_000,
        reason:
          'the nodes must start and elect a primary, and here three servers recover on one machine',
      },
    ],
    async trouble({ hosts }) {
      const pids = hosts.flatMap(processesOf);
      await Promise.all(pids.map(killAndAwait));
      return `${pids.length} processes died`;
    },
  },
  {
    name: 'clock-jumps',
    story:
      "The clock of the primary's node jumps an hour ahead, that of a replica an hour back, and both return ([keepalived][keepalived])",
    setup: { hasMovableClocks: true },
    trouble: onCluster(async ({ primary, nearReplica }, { clocks }) => {
      assert(clocks !== null, 'the clocks can be set');
      const jump = async ({ id }: Host, offsetSeconds: number): Promise<void> => {
        assert(await clocks.set(id, { offsetSeconds, rate: 1 }), `the clock of ${id} jumps`);
        await delay(2000);
        assert(await clocks.reset(id), `the clock of ${id} returns`);
      };
      await Promise.all([jump(primary, 3600), jump(nearReplica, -3600)]);
      return 'both nodes reported the wrong time';
    }),
  },
  {
    name: 'three-of-five',
    story: 'Of five declared members, one is stopped, two are killed, and the first starts again',
    setup: { declaredMembers: 5 },
    allowances: [
      noMajority(10),
      {
        // Three clients of a kind lose their nodes, and may try each of these.
        errors: 9,
        pauseMs: 3000,
        reason: 'sessions end with their node',
      },
    ],
    trouble: onCluster(async (scene, cluster) => {
      const stopped = scene.farReplica;
      const killed = scene.replicas.slice(2);
      kill(pidOf(stopped), 'SIGTERM');
      const pid = pidOf(stopped);
      await until(() => stopped.servicePid() !== pid, `${stopped.id} has stopped`);
      // This keeps the supervisors from starting the nodes again.
      await Promise.all([stopped, ...killed].map(({ id }) => cluster.kill(id)));
      for (const { id } of killed) scene.defer(() => cluster.start(id));
      cluster.start(stopped.id);
      const write = async (): Promise<unknown> =>
        (await scene.connect('app')).query('CREATE TABLE IF NOT EXISTS day.t (id INT PRIMARY KEY)');
      await eventually(write, 'three nodes take writes', 30_000);
      return `a write succeeded without ${cluster.givenUp.join(' and ')}`;
    }),
  },
];

function stalledReplica(seconds: number): Allowance {
  const reason = 'sessions wait for their node, and others for the rows that they have locked';
  return { pauseMs: seconds * 1000, reason };
}

async function stall(hosts: readonly Host[], ms: number): Promise<string> {
  const pids = hosts.flatMap(processesOf);
  await Promise.all(pids.map((pid) => whilePaused(pid, () => delay(ms))));
  return `${pids.length} processes were seen paused`;
}

async function throttle(
  hosts: readonly Host[],
  turns: { readonly runMs: number; readonly pauseMs: number },
): Promise<string> {
  using slowed = new DisposableStack();
  // Each host begins when the previous one is seen paused, so they do not run at the same moments.
  for (const host of hosts) {
    slowed.use(new SlowedProcesses(processesOf(host), turns));
    await until(() => isPaused(pidOf(host)), `${host.id} is throttled`);
    await delay(turns.runMs);
  }
  await delay(8000);
  return `${hosts.length} hosts were seen paused`;
}
