import { setTimeout as delay } from 'node:timers/promises';
import { distributionOf } from '../base/distribution.ts';
import { unlessAborted } from '../base/unless-aborted.ts';
import type { BinraftCluster } from '../test/support/binraft-cluster.ts';
import { kill } from '../test/support/processes.ts';
import { SlowedProcesses } from '../test/support/slowed-processes.ts';
import { allNodesBack } from '../test/support/strike-leader.ts';
import { verify } from '../test/support/verify.ts';
import { createWritesTable, Workload } from '../test/support/workload.ts';
import { flowMeasure, flowSeconds } from './core/flow-plan.ts';
import type { TimelinePoint } from './core/sample.ts';
import { median } from './core/statistics.ts';
import type { Turn } from './environment.ts';
import { BenchError } from './errors.ts';
import { startCluster } from './systems/binraft.ts';

const table = 'flow.writes';
const writers = 16;
const slowdown = { runMs: 20, pauseMs: 80 };
const warmUpMs = 5000;
/** The figures of the sustained load are from the last seconds before the crash. */
const sustainedSeconds = 10;
/** A commit that was answered just before the crash may reach its writer a little later. */
const answerMs = 200;

/** What the best replica reports. */
interface ReplicaReport {
  readonly lagSeconds: number;
  readonly takeOverSeconds: number;
}

/** Writes at full speed, slows both replicas, kills the primary, and waits until writes resume. */
export async function flowTurn(turn: Turn, limitSeconds: number): Promise<void> {
  turn.doing('start');
  const settings = `flowControl: { limitSeconds: ${limitSeconds} }`;
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index', settings });
  await unlessAborted(turn.signal, cluster.settled());
  await createWritesTable(cluster, table);
  // Sessions on the primary's own ports would hang when its host is lost.
  const { node: primary } = await cluster.leader();
  const ports = cluster.nodes.filter(({ id }) => id !== primary).map((node) => node.readWritePort);
  const login = { ports, user: 'app', password: cluster.appPassword };
  await using workload = new Workload({ ...login, writers, table, restMs: 0 });
  await delay(warmUpMs, undefined, { signal: turn.signal });
  await measure(turn, cluster, workload);
  const history = await workload.stop();
  await unlessAborted(turn.signal, allNodesBack(cluster));
  const { violations } = await verify(cluster, table, [history]);
  if (violations.length > 0) throw new BenchError('BENCH_WRITES_LOST', violations.join('; '));
}

async function measure(turn: Turn, cluster: BinraftCluster, workload: Workload): Promise<void> {
  const leader = await cluster.leader();
  const ids = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader.node);
  const replicas = await Promise.all(ids.map((id) => cluster.nodeStatus(id)));
  const { ackTimesMs } = workload.history;
  const beganMs = performance.now();
  const timeline: TimelinePoint[] = [];
  const recordSecond = async (isServing: boolean): Promise<void> => {
    const second = timeline.length + 1;
    turn.doing(`second ${second}`);
    const endMs = beganMs + 1000 * second;
    await delay(Math.max(0, endMs - performance.now()), undefined, { signal: turn.signal });
    const throughput = ackTimesMs.filter((ms) => ms > endMs - 1000 && ms <= endMs).length;
    const report = isServing ? await bestReport(cluster, ids) : {};
    timeline.push({ second, metrics: { throughput, ...report } });
  };
  while (timeline.length < flowSeconds.slowdown) await recordSecond(true);
  using _slowed = new SlowedProcesses(
    replicas.flatMap(({ mysql }) => mysql.pid ?? []),
    slowdown,
  );
  while (timeline.length < flowSeconds.crash) await recordSecond(true);
  if ((await cluster.leader()).raft.term !== leader.raft.term)
    throw new BenchError('BENCH_MISCONFIGURED', 'the primary changed before it was killed');
  // The node is only frozen for now, because `binraft up` would restart it and it would take over.
  kill(leader.pid, 'SIGSTOP');
  kill(leader.mysql.pid, 'SIGKILL');
  const killedMs = performance.now();
  while ((ackTimesMs.at(-1) ?? 0) < killedMs + answerMs) await recordSecond(false);
  kill(leader.pid, 'SIGKILL');
  const sustained = timeline.slice(flowSeconds.crash - sustainedSeconds, flowSeconds.crash);
  const throughput = median(sustained.map(({ metrics }) => metrics.throughput ?? 0)) ?? 0;
  turn.record({
    measure: flowMeasure,
    x: 0,
    metrics: { ...sustained.at(-1)?.metrics, throughput },
    distribution: distributionOf([workload.history.writeGapMs(killedMs, performance.now())]),
    timeline,
  });
}

async function bestReport(cluster: BinraftCluster, ids: readonly string[]): Promise<ReplicaReport> {
  const statuses = await Promise.all(ids.map((id) => cluster.nodeStatus(id)));
  const least = (name: keyof ReplicaReport): number =>
    Math.min(...statuses.flatMap(({ mysql }) => mysql[name] ?? []));
  return { lagSeconds: least('lagSeconds'), takeOverSeconds: least('takeOverSeconds') };
}
