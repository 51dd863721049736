import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { distributionOf } from '../../base/distribution.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import type { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { cachedMebibytes, HotTable } from '../../test/support/hot-table.ts';
import { kill } from '../../test/support/processes.ts';
import { canQueueDisks, QueuedDisk } from '../../test/support/queued-disk.ts';
import {
  type Answers,
  lostSeconds,
  perSecondWithin,
  type RecoveryEvent,
  recoveredAtMs,
} from '../core/recovery.ts';
import type { Turn } from '../environment.ts';
import { BenchError } from '../errors.ts';
import { startCluster } from '../systems/binraft.ts';
import { createOrders, loadPlan, PacedLoad, type Pause } from './paced-load.ts';

export interface RecoveryPlan {
  readonly events: readonly RecoveryEvent[];
  /** How long the load runs before each event. */
  readonly steadySeconds: number;
  /** The `main.ts` of another version of binraft. */
  readonly main?: string;
}

export const hotMebibytes = 750;
export const iops = 3000;
const table = new HotTable('shop.items', hotMebibytes);
const settings = `mysql:
  bufferPoolMiB: 1024
  options: { innodb_flush_method: O_DIRECT }`;
/** The throughput of this time before an event is the earlier one. */
const earlierMs = 10_000;
const recoveryMsMax = 60_000;
const ownMain = fileURLToPath(new URL('../../cli/main.ts', import.meta.url));

interface Parts {
  readonly turn: Turn;
  readonly plan: RecoveryPlan;
  readonly cluster: BinraftCluster;
  readonly disks: readonly QueuedDisk[];
}

/** Changes the primary under a load that needs its cache, and records how soon the load is back. */
export async function recoveryTurn(turn: Turn, plan: RecoveryPlan): Promise<void> {
  if (!canQueueDisks()) {
    turn.note('not measured, because its disks need root, /dev/fuse and a C compiler');
    return;
  }
  turn.doing('start');
  await using mounted = new AsyncDisposableStack();
  const disks: QueuedDisk[] = [];
  for (const id of ['n1', 'n2', 'n3'])
    disks.push(mounted.use(await QueuedDisk.mount(join(turn.directory, 'cluster', id))));
  await using cluster = await startCluster(turn, {
    ...plan,
    nodes: 3,
    reads: 'read-index',
    settings,
  });
  turn.doing(`loading ${hotMebibytes} MiB`);
  await unlessAborted(turn.signal, loadData(cluster));
  for (const event of plan.events) {
    turn.doing(`${event}: emptying the replicas' caches`);
    await unlessAborted(turn.signal, warmOnlyPrimary({ turn, plan, cluster, disks }));
    await measure({ turn, plan, cluster, disks }, event);
  }
}

async function loadData(cluster: BinraftCluster): Promise<void> {
  await using session = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await session.query(`CREATE DATABASE shop; ${createOrders}`);
  await table.create(session);
}

/**
 * After hours, a replica has forgotten what it loaded or read as a primary. A restart without
 * MySQL's lists of cached pages gives that state at once.
 */
async function warmOnlyPrimary({ cluster, disks }: Parts): Promise<void> {
  for (const disk of disks) await disk.limit(null);
  await cluster.settled();
  await cluster.stop();
  for (const { directory } of cluster.nodes)
    await rm(join(directory, 'mysql', 'data', 'ib_buffer_pool'));
  await cluster.up();
  await cluster.settled();
  await using session = await connectApp(cluster, (await cluster.leader()).ports.mysql);
  await table.scan(session);
  for (const disk of disks) await disk.limit(iops);
}

async function measure(parts: Parts, event: RecoveryEvent): Promise<void> {
  const { turn, plan, cluster } = parts;
  const occasion = `${event} ${turn.round}`;
  await using load = new PacedLoad(cluster, table);
  turn.doing(`${event}: ${plan.steadySeconds} s of load`);
  await delay(plan.steadySeconds * 1000, undefined, { signal: turn.signal });
  const cachedMiB = await leastCachedOnReplicas(cluster);
  if (load.pauses.length > 0 || load.firstError !== null) {
    const reason = load.firstError ?? 'the primary changed';
    throw new BenchError('BENCH_LOAD_FAILED', `before the ${event}: ${reason}`);
  }
  turn.doing(event);
  const beganMs = performance.now();
  const sinceMs = beganMs - Math.min(earlierMs, plan.steadySeconds * 500);
  const throughput = perSecondWithin(load.answersMs, sinceMs, beganMs);
  if (throughput < 0.95 * loadPlan.perSecond)
    turn.note(`${occasion}: the machine was too busy for ${loadPlan.perSecond} requests a second`);
  const observe = async (): Promise<void> => {
    const { answers, pause, recoveredMs } = await awaitRecovery(turn, load, throughput);
    turn.record({
      measure: event,
      x: 0,
      metrics: {
        throughput,
        recoverySeconds: (recoveredMs - pause.beganMs) / 1000,
        lostSeconds: lostSeconds(answers, beganMs),
        noticeSeconds: Math.max(0, pause.beganMs - beganMs) / 1000,
        cachedMiB,
      },
      distribution: distributionOf([pause.endedMs - pause.beganMs]),
    });
    const rates = ratesWithin(load.answersMs, pause.beganMs, answers.untilMs);
    turn.note(`${occasion}: the seconds after the pause began had ${rates.join(', ')} requests`);
    if (load.pauses.length > 1) turn.note(`${occasion}: ${load.pauses.length} changes of primary`);
  };
  await unlessAborted(turn.signal, strike(parts, event, observe));
}

async function strike(
  { turn, plan, cluster }: Parts,
  event: RecoveryEvent,
  observe: () => Promise<void>,
): Promise<void> {
  const { node, ports, mysql } = await cluster.leader();
  if (event === 'crash') {
    // The node stays down, because on one machine its start would slow down its successor.
    return await cluster.whileDown(node, () => {
      kill(mysql.pid, 'SIGKILL');
      return observe();
    });
  }
  const command = event === 'restart' ? 'restart' : 'transfer';
  const args = [plan.main ?? ownMain, command, '--admin', `127.0.0.1:${ports.admin}`];
  await promisify(execFile)(process.execPath, args, { signal: turn.signal });
  await observe();
}

async function awaitRecovery(
  turn: Turn,
  load: PacedLoad,
  earlierPerSecond: number,
): Promise<{ readonly answers: Answers; readonly pause: Pause; readonly recoveredMs: number }> {
  const lateMs = performance.now() + recoveryMsMax;
  for (;;) {
    await delay(1000, undefined, { signal: turn.signal });
    const [pause] = load.pauses;
    if (pause === undefined) continue;
    const answers = { timesMs: load.answersMs, earlierPerSecond, untilMs: performance.now() };
    const recoveredMs = recoveredAtMs(answers, pause.endedMs);
    if (recoveredMs !== null) return { answers, pause, recoveredMs };
    if (answers.untilMs < lateMs) continue;
    turn.note('the throughput did not come back, so one time is only a lower bound');
    return { answers, pause, recoveredMs: answers.untilMs };
  }
}

async function leastCachedOnReplicas(cluster: BinraftCluster): Promise<number> {
  const sizes: number[] = [];
  for (const { ports, mysql } of await Promise.all(
    cluster.nodes.map(({ id }) => cluster.nodeStatus(id)),
  )) {
    await using session = await connectApp(cluster, ports.mysql);
    const mebibytes = await cachedMebibytes(session);
    if (mysql.role !== 'primary') sizes.push(mebibytes);
    else if (mebibytes < hotMebibytes)
      throw new BenchError('BENCH_MISCONFIGURED', `the primary has cached only ${mebibytes} MiB`);
  }
  return Math.min(...sizes);
}

function ratesWithin(timesMs: readonly number[], fromMs: number, toMs: number): number[] {
  return Array.from({ length: Math.floor((toMs - fromMs) / 1000) }, (_, second) =>
    Math.round(perSecondWithin(timesMs, fromMs + second * 1000, fromMs + (second + 1) * 1000)),
  );
}
