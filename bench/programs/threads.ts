import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { assert } from '../../base/assert.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import {
  findSysbench,
  prepareSysbench,
  runSysbench,
  type SysbenchRun,
} from '../../test/support/sysbench.ts';
import { renderTable } from '../../tools/text/table.ts';

// The processor time that each thread of the leader's node needs for one transaction. A thread can
// use one core, so this also gives the rate at which it is the limit on a host with many cores.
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
await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
const { pid, ports } = await cluster.leader();
const login = { user: 'app', password: cluster.appPassword, database: 'sysbench' };
const target = { ...login, program, port: ports.readWrite };
{
  await using session = await connectApp(cluster, ports.readWrite);
  await session.query(`CREATE DATABASE ${login.database}`);
}
await prepareSysbench(target);
const rows: string[][] = [];
for (const test of tests) {
  process.stderr.write(`${test}\n`);
  // The first run lets V8 compile the code.
  await runSysbench(target, { test, threads, seconds });
  const before = busyMicroseconds();
  const { transactionsPerSecond } = await runSysbench(target, { test, threads, seconds });
  const each = busyMicroseconds().map(
    (busy, at) => (busy - (before[at] ?? 0)) / (transactionsPerSecond * seconds),
  );
  rows.push([
    test,
    ...each.flatMap((time) => [`${time.toFixed(0)} µs`, `${(1e6 / time).toFixed(0)}/s`]),
  ]);
}
const headers = ['load', 'main thread', 'its limit', 'proxy workers', 'limit of each'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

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
