import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { assert } from '../../base/assert.ts';
import { renderTable } from '../../cli/text/table.ts';
import { DurableMarker } from '../../log-store/durable-marker.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import {
  findSysbench,
  prepareSysbench,
  runSysbench,
  type SysbenchRun,
} from '../../test/support/sysbench.ts';

// The processor time of the leader's threads. A thread can use one core, so this also gives the
// rate at which it is the limit on a host with many cores.
// `node bench/programs/threads.ts [--seconds 10] [--sessions 64]`

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '10' },
    sessions: { type: 'string', default: '64' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const tests: readonly SysbenchRun['test'][] = [
  'oltp_insert',
  'oltp_read_write',
  'oltp_point_select',
];
const [seconds, threads] = [Number(values.seconds), Number(values.sessions)];

const program = findSysbench();
assert(program !== null, 'sysbench is installed: apt-get install sysbench');
await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  settings: 'flowControl: { limitSeconds: 0 }\nmysql: { readerHoldMs: 3600000 }\n',
});
const { node: leader, pid, ports } = await cluster.leader();
const login = { user: 'app', password: cluster.appPassword, database: 'sysbench' };
const target = { ...login, program, port: ports.readWrite };
{
  await using session = await connectApp(cluster, ports.readWrite);
  await session.query(`CREATE DATABASE ${login.database}`);
}
await prepareSysbench(target);
await measureWorkers();
await measureMainThread();

async function measureWorkers(): Promise<void> {
  const rows: string[][] = [];
  for (const test of tests) {
    process.stderr.write(`${test}\n`);
    // The first run lets V8 compile the code.
    await runSysbench(target, { test, threads, seconds });
    const [, before] = busyMicroseconds();
    const { transactionsPerSecond } = await runSysbench(target, { test, threads, seconds });
    const each = (busyMicroseconds()[1] - before) / (transactionsPerSecond * seconds);
    rows.push([test, `${each.toFixed(0)} µs`, `${(1e6 / each).toFixed(0)}/s`]);
  }
  print(['load', 'proxy workers', 'limit of each (computed)'], rows);
}

/**
 * The main thread pays mostly for each batch, so only a high rate shows its limit. To reach one, a
 * procedure commits 2 KB again and again, and a lock keeps the replicas from applying. Raft, TLS
 * and all syncs are real.
 */
async function measureMainThread(): Promise<void> {
  await using sessions = new AsyncDisposableStack();
  const connect = async (port: number): Promise<Connection> =>
    sessions.use(await connectApp(cluster, port));
  await (await connect(ports.readWrite)).query(`USE sysbench;
    CREATE TABLE pumped (id INT PRIMARY KEY, n INT, filler VARBINARY(900)) SELECT id, 0 AS n, REPEAT('x', 850) AS filler FROM sbtest1 WHERE id <= 256;
    CREATE PROCEDURE pump(own INT, ends DATETIME(3))
      WHILE SYSDATE(3) < ends DO UPDATE pumped SET n = n + 1 WHERE id = own; END WHILE`);
  for (const { readOnlyPort } of cluster.nodes.filter(({ id }) => id !== leader)) {
    const reader = await connect(readOnlyPort);
    await eventually(() => reader.query('LOCK TABLES sysbench.pumped READ'), 'the table is locked');
  }
  const writers: Connection[] = [];
  while (writers.length < 256) writers.push(await connect(ports.readWrite));
  await pump(writers.slice(0, 16));
  const idle = await pump([]);
  const runs: Rates[] = [];
  for (const count of [1, 4, 16, 64, 256]) runs.push(await pump(writers.slice(0, count)));
  print(
    ['sessions', 'commits', 'in a batch', 'main thread for each', 'share of a core'],
    runs.map(({ sessions: count, commits, batches, busy }) => [
      String(count),
      `${commits.toFixed(0)}/s`,
      (commits / batches).toFixed(1),
      `${(busy / commits).toFixed(0)} µs`,
      `${(busy / 1e4).toFixed(0)} %`,
    ]),
  );
  const costs = fitCosts(runs.map((run) => ({ ...run, busy: run.busy - idle.busy })));
  print(['for a batch', 'for a commit'], [costs.map((cost) => `${cost.toFixed(0)} µs`)]);
}

/** Counts and microseconds for each second. */
interface Rates {
  readonly sessions: number;
  readonly commits: number;
  readonly batches: number;
  readonly busy: number;
}

async function pump(writers: readonly Connection[]): Promise<Rates> {
  process.stderr.write(`${writers.length} sessions commit\n`);
  const before = await readCounters();
  const sql = `CALL sysbench.pump(?, NOW(3) + INTERVAL ${seconds} SECOND)`;
  await Promise.all([
    setTimeout(seconds * 1000),
    ...writers.map((one, at) => one.query(sql, [at + 1])),
  ]);
  const now = await readCounters();
  const rate = (name: keyof typeof now): number =>
    (now[name] - before[name]) / (now.second - before.second);
  return {
    sessions: writers.length,
    commits: rate('commits'),
    batches: rate('batches'),
    busy: rate('busy'),
  };
}

/** The mark of the leader's log counts its batches and entries. */
async function readCounters(): Promise<Record<'batches' | 'busy' | 'commits' | 'second', number>> {
  const opened = await DurableMarker.open(
    dataPath(join(cluster.directory, leader), 'logDurableMark'),
  );
  assert(opened !== null, 'the leader has a log');
  await opened.marker.close();
  const { sequence: batches, lastIndex: commits } = opened.mark;
  return { batches, commits, busy: busyMicroseconds()[0], second: performance.now() / 1000 };
}

/** The costs of a batch and of a commit that explain the busy times best, by least squares. */
function fitCosts(runs: readonly Rates[]): readonly [batch: number, commit: number] {
  const dot = (one: keyof Rates, other: keyof Rates): number =>
    runs.reduce((sum, run) => sum + run[one] * run[other], 0);
  const costOf = (own: keyof Rates, other: keyof Rates): number =>
    (dot('busy', own) * dot(other, other) - dot('busy', other) * dot(own, other)) /
    (dot(own, own) * dot(other, other) - dot(own, other) ** 2);
  return [costOf('batches', 'commits'), costOf('commits', 'batches')];
}

function print(headers: readonly string[], rows: readonly (readonly string[])[]): void {
  process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n\n`);
}

/** The processor time so far of the main thread, and of all proxy workers together. */
function busyMicroseconds(): readonly [number, number] {
  const read = (thread: number | string, file: string): string =>
    readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8');
  const busy = (thread: number | string): number =>
    Number.parseInt(read(thread, 'schedstat'), 10) / 1000;
  const workers = readdirSync(`/proc/${pid}/task`).filter((thread) =>
    read(thread, 'comm').startsWith('proxy'),
  );
  return [busy(pid), workers.reduce((sum, thread) => sum + busy(thread), 0)];
}
