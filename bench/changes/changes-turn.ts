import { readFileSync } from 'node:fs';
import { pooled } from '../../base/distribution.ts';
import { unlessAborted } from '../../base/unless-aborted.ts';
import { localPorts } from '../../cli/setup/local-cluster.ts';
import { descendantsOf } from '../../test/support/processes.ts';
import { changesMeasures } from '../core/changes-measures.ts';
import type { SysbenchReport } from '../core/sysbench-report.ts';
import type { Turn } from '../environment.ts';
import { MemberWork } from '../member-work.ts';
import { type Query, type SqlEndpoint, withSql } from '../sql.ts';
import { prepareTables, runLoad } from '../sysbench.ts';
import { startCluster } from '../systems/binraft.ts';
import { PlainServer } from '../systems/plain-server.ts';
import { Consumer, type ConsumerSource, type ConsumerTask } from './consumer.ts';

const database = 'sbtest';
const rowsPerTransaction = 1000;
const backlogRows = 200_000;
/** The pause between two single inserts. */
const pauseMs = 4;
const warmUpSeconds = 4;
const warmUpRows = 500;

/** A consumer reads the gRPC port of a follower in a cluster of three, and then the leader's. */
export async function binraftChangesTurn(turn: Turn, seconds: number): Promise<void> {
  turn.doing('start');
  await using cluster = await startCluster(turn, { nodes: 3, reads: 'read-index' });
  const leader = await unlessAborted(turn.signal, cluster.leader());
  const sourceAt = (isLeader: boolean, groupRows = false): ConsumerSource => {
    const at = cluster.nodes.findIndex(({ id }) => (id === leader.node) === isLeader);
    const { grpc: port } = localPorts(cluster.basePort, at + 1);
    return { kind: 'binraft', directory: cluster.directory, port, groupRows };
  };
  const source = sourceAt(false);
  const primary = { user: 'app', password: cluster.appPassword, port: leader.ports.readWrite };
  const settle = (): Promise<unknown> => unlessAborted(turn.signal, cluster.settled());
  const after = await withSql(primary, turn.clock, (query) => writeBacklog(turn, query));
  await settle();
  await measureReading(turn, { ...source, after }, changesMeasures.envelopes);
  await measureReading(turn, { ...sourceAt(false, true), after }, changesMeasures.backlog);
  await measureCost(turn, { primary, source, seconds, settle });
  await measureDelay(turn, { primary, source, seconds, settle }, changesMeasures.delay);
  const atLeader = { primary, source: sourceAt(true), seconds, settle };
  await measureDelay(turn, atLeader, changesMeasures.leaderDelay);
}

export async function zongjiChangesTurn(turn: Turn, seconds: number): Promise<void> {
  turn.doing('start');
  await using server = await PlainServer.start(turn, { number: 1 });
  const source = { kind: 'zongji', endpoint: server.endpoint } as const;
  const settle = (): Promise<unknown> => Promise.resolve();
  const setup = { primary: server.endpoint, source, seconds, settle };
  const after = await withSql(server.endpoint, turn.clock, (query) => writeBacklog(turn, query));
  await measureReading(turn, { ...source, after }, changesMeasures.backlog);
  await measureDelay(turn, setup, changesMeasures.delay);
}

interface ChangesSetup {
  readonly primary: SqlEndpoint;
  readonly source: ConsumerSource;
  readonly seconds: number;
  /** Settles when the replicas have nothing left to apply. */
  settle(): Promise<unknown>;
}

/** A first consumer warms up the serving side, and a second one is measured. */
async function measureReading(turn: Turn, task: ConsumerTask, measure: string): Promise<void> {
  turn.doing('read the backlog');
  for (const isMeasured of [false, true]) {
    await using consumer = new Consumer(task);
    const { elapsedMs } = await consumer.untilRows(backlogRows, turn.signal);
    const decoders = [consumer.pid, ...descendantsOf(process.pid).filter(isGrpcService)];
    const metrics = {
      throughput: (backlogRows / elapsedMs) * 1000,
      memoryMiB: Math.max(...decoders.map(peakMiB)),
    };
    if (isMeasured) turn.record({ measure, x: 1, metrics, distribution: [] });
  }
}

function measureDelay(turn: Turn, setup: ChangesSetup, measure: string): Promise<void> {
  const { clock, signal } = turn;
  return withSql(setup.primary, clock, async (query) => {
    turn.doing('delay');
    await query(`USE ${database}`);
    await using consumer = new Consumer({ ...setup.source, after: await executedGtids(query) });
    // These rows have no time, and warm the consumer up.
    for (let count = 0; count < warmUpRows; count += 1) await query('INSERT INTO orders VALUES ()');
    await consumer.untilRows(warmUpRows, signal);
    await setup.settle();
    let rows = warmUpRows;
    for (const endMs = clock.monotonicMs() + 2000 * setup.seconds; clock.monotonicMs() < endMs;) {
      await query(`INSERT INTO orders (sent_ms) VALUES (${clock.monotonicMs()})`);
      rows += 1;
      await clock.delay(pauseMs, { signal });
    }
    const { delays } = await consumer.untilRows(rows, signal);
    turn.record({ measure, x: 1, metrics: {}, distribution: delays });
  });
}

/** Returns the GTID set before the backlog. */
async function writeBacklog(turn: Turn, query: Query): Promise<string> {
  turn.doing('write a backlog');
  await query(`CREATE DATABASE ${database}`);
  await query(`USE ${database}`);
  await query(`CREATE TABLE orders (id BIGINT AUTO_INCREMENT PRIMARY KEY, customer INT,
    total DECIMAL(10, 2), placed DATETIME(3), note VARCHAR(100), sent_ms DOUBLE)`);
  const after = await executedGtids(query);
  for (let written = 0; written < backlogRows; written += rowsPerTransaction) {
    await query(`INSERT INTO orders (customer, total, placed, note)
      WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${rowsPerTransaction})
      SELECT n, n * 1.25, NOW(3), SHA2(n, 256) FROM numbers`);
  }
  return after;
}

/** The load without a consumer runs before and after the one with it, so that drift cancels out. */
async function measureCost(turn: Turn, setup: ChangesSetup): Promise<void> {
  const { primary, source, seconds } = setup;
  turn.doing('cost');
  const target = { endpoints: [primary], database } as const;
  await prepareTables(turn, target);
  const insert = async (length: number): Promise<SysbenchReport & { cpuMicroseconds: number }> => {
    await setup.settle();
    const work = await MemberWork.ofContender();
    const load = { test: 'oltp_insert', threads: 16, seconds: length } as const;
    const report = await runLoad(turn, target, load);
    return { ...report, ...(await work.per(report.transactions)) };
  };
  const insertFollowed = async (length: number): ReturnType<typeof insert> => {
    const after = await withSql(primary, turn.clock, executedGtids);
    await using consumer = new Consumer({ ...source, after });
    await consumer.untilRows(0, turn.signal);
    // The processor time includes the consumer's, which is high while its code is being compiled.
    const warmUp = await insert(warmUpSeconds);
    const report = await insert(length);
    await consumer.untilRows(warmUp.transactions + report.transactions, turn.signal);
    return report;
  };
  await insertFollowed(1);
  const before = await insert(seconds);
  const followed = await insertFollowed(seconds);
  for (const [x, runs] of [[before, await insert(seconds)], [followed]].entries()) {
    const mean = (name: 'cpuMicroseconds' | 'transactionsPerSecond'): number =>
      runs.reduce((sum, run) => sum + run[name], 0) / runs.length;
    turn.record({
      measure: changesMeasures.cost,
      x,
      metrics: {
        throughput: mean('transactionsPerSecond'),
        cpuMicroseconds: mean('cpuMicroseconds'),
      },
      distribution: pooled(runs.map(({ latenciesMs }) => latenciesMs)),
    });
  }
}

async function executedGtids(query: Query): Promise<string> {
  const [row] = await query('SELECT @@GLOBAL.gtid_executed AS executed');
  return String(row?.['executed']).replaceAll('\n', '');
}

function isGrpcService(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('service-process');
  } catch {
    return false;
  }
}

/** The peak resident memory of the process. */
function peakMiB(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}
