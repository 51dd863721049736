import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { assert } from '../../../base/assert.ts';
import { leaderAmong, type ServingLeader, statuses } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { descendantsOf } from '../../support/processes.ts';
import { mustSucceed } from '../../support/run-command.ts';
import type { Day } from '../day.ts';
import type { Scene } from '../scene.ts';
import { failureOf } from '../sql.ts';
import type { Cluster } from '../systems/cluster.ts';
import type { Host } from '../systems/system.ts';
import { type Allowance, readWriteClients } from '../verdict.ts';

// What days of several subjects share.

/** Each of the three clients of a kind loses its session, and may try every other node once. */
export const failover: Allowance = {
  errors: 9,
  reason: 'a failover ends the sessions on the old and the new primary',
};

/**
 * Open transactions end first, and each moved session logs in again. A plain server does nothing.
 */
export const switchoverPause: Allowance = {
  clients: readWriteClients,
  pauseMs: 2000,
  reason: 'the read-write port waits during a switchover',
};

export function noMajority(seconds: number): Allowance {
  const reason = 'the read-write port waits while no majority answers';
  return { ...readWritePause(seconds, reason), isByDesign: true };
}

export function readWritePause(seconds: number, reason: string): Allowance {
  return { clients: readWriteClients, pauseMs: seconds * 1000, reason };
}

/** For trouble in a part that a plain server does not have. That server has a quiet day. */
export function onCluster(
  trouble: (scene: Scene, cluster: Cluster) => Promise<string>,
): Day['trouble'] {
  return async (scene) =>
    scene.cluster === null ? 'not affected' : await trouble(scene, scene.cluster);
}

export function pidOf(host: Host): number {
  const pid = host.servicePid();
  assert(pid !== null, `${host.id} runs`);
  return pid;
}

export function processesOf(host: Host): readonly number[] {
  return [pidOf(host), ...descendantsOf(pidOf(host))];
}

export async function switchOver({ cluster, nearReplica }: Scene): Promise<string> {
  if (cluster === null) return 'no switchover';
  return (await mustSucceed(cluster.transferTo(nearReplica.id))).trim().replaceAll('\n', '; ');
}

export function successorOf(
  primary: Host,
  cluster: Cluster,
  msMax: number,
): Promise<ServingLeader> {
  const find = async (): Promise<ServingLeader | null> => {
    const leader = leaderAmong(await statuses(cluster));
    return leader?.id === primary.id ? null : leader;
  };
  return eventually(find, 'a successor serves', msMax);
}

/** Checks the nodes for this time, as a load balancer does. */
export async function staysReady({ cluster }: Scene, ms: number): Promise<void> {
  for (const end = AbortSignal.timeout(ms); !end.aborted; await delay(500)) {
    const unready = (await cluster?.unreadyNodes()) ?? [];
    assert(unready.length === 0, `${unready.join(' and ')} must stay ready`);
  }
}

export function inParallel<Result>(
  count: number,
  work: (index: number) => Promise<Result>,
): Promise<Result[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => work(index)));
}

/** Creates `day.big`, with rows of about 200 bytes. */
export async function createBigTable(scene: Scene, thousandsOfRows: number): Promise<void> {
  const app = await scene.connect('app');
  await app.query('CREATE TABLE day.big (id INT PRIMARY KEY, n INT, body VARCHAR(200))');
  await insertBigRows(app, thousandsOfRows);
}

export async function insertBigRows(app: Connection, thousands: number): Promise<void> {
  await app.query(`INSERT INTO day.big SELECT STRAIGHT_JOIN a.n * 1000 + b.n, b.n, REPEAT('x', 200)
    FROM shop.numbers a, shop.numbers b WHERE a.n < ${thousands}`);
}

/** Sixteen sessions write until the day's trouble ends. Returns a counter of their commits. */
export async function startBusyWriters(scene: Scene, restMs: number): Promise<() => number> {
  const app = await scene.connect('app');
  await app.query('CREATE TABLE day.busy (id SERIAL PRIMARY KEY, body TEXT)');
  let commits = 0;
  const write = async (): Promise<void> => {
    const session = await scene.connect('app');
    while (!scene.disposed) {
      await session.query("INSERT INTO day.busy (body) VALUES (REPEAT('x', 500))");
      commits += 1;
      await delay(restMs);
    }
  };
  void inParallel(16, async () => {
    while (!scene.disposed) await Promise.all([failureOf(write()), delay(1000)]);
  });
  return () => commits;
}
