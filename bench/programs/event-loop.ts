import { parseArgs } from 'node:util';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { type EventLoopDelay, fetchMetrics, sampleNode } from '../../test/support/node-metrics.ts';
import {
  findSysbench,
  prepareSysbench,
  runSysbench,
  type SysbenchResult,
  type SysbenchRun,
} from '../../test/support/sysbench.ts';

// A flood of queries never delays a heartbeat: 64 sessions of sysbench read through the leader's
// read-write port, each answer held for a quorum round, while the delay of that node's main thread
// is measured. Its p99 must stay below 20 ms. Some writes are measured for the record.
// `node bench/programs/event-loop.ts [--seconds 15] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '15' },
    'base-port': { type: 'string', default: '16000' },
    /** This directory is kept, with its logs. The default is a temporary directory. */
    'data-dir': { type: 'string' },
  },
});

const delayP99MsMax = 20;
const seconds = Number(values.seconds);
const runs: readonly SysbenchRun[] = [
  { test: 'oltp_point_select', threads: 64, seconds },
  { test: 'oltp_insert', threads: 1, seconds },
  { test: 'oltp_insert', threads: 16, seconds },
  { test: 'oltp_insert', threads: 64, seconds },
  { test: 'oltp_read_write', threads: 16, seconds },
];

const program = findSysbench();
if (program === null) {
  print('There is no sysbench on PATH. Run: apt-get install sysbench');
  process.exitCode = 2;
} else process.exitCode = (await measure(program)) ? 0 : 1;

interface Measurement extends SysbenchResult {
  readonly delayMs: EventLoopDelay;
}

async function measure(sysbench: string): Promise<boolean> {
  await using cluster = await BinraftCluster.start({
    basePort: Number(values['base-port']),
    ...(values['data-dir'] !== undefined && { directory: values['data-dir'] }),
  });
  const leader = await cluster.leader();
  const database = 'sysbench';
  {
    await using session = await connectApp(cluster, leader.ports.readWrite);
    await session.query(`CREATE DATABASE ${database}`);
  }
  const target = {
    program: sysbench,
    port: leader.ports.readWrite,
    user: 'app',
    password: cluster.appPassword,
    database,
  };
  await prepareSysbench(target);
  const measured: Measurement[] = [];
  for (const run of runs) {
    // Begins a new interval of the histogram.
    await fetchMetrics(leader.ports.admin);
    const result = await runSysbench(target, run);
    const { delayMs } = await sampleNode(leader);
    measured.push({ ...result, delayMs });
  }
  print(table(measured));
  const [reads] = measured;
  const isFast = reads !== undefined && reads.delayMs.p99 < delayP99MsMax;
  print(
    isFast
      ? `the main thread is at most ${delayP99MsMax} ms late under reads (p99)`
      : `the main thread is ${reads?.delayMs.p99.toFixed(1)} ms late under reads (p99), ${delayP99MsMax} are allowed`,
  );
  return isFast;
}

function table(measured: readonly Measurement[]): string {
  const rows = measured.map((result) => [
    result.test,
    String(result.threads),
    result.transactionsPerSecond.toFixed(0),
    `${result.p95Ms.toFixed(1)} ms`,
    `${result.maxMs.toFixed(1)} ms`,
    `${result.delayMs.p50.toFixed(1)} ms`,
    `${result.delayMs.p99.toFixed(1)} ms`,
    `${result.delayMs.max.toFixed(1)} ms`,
  ]);
  return renderTable(
    ['sysbench', 'threads', 'tps', 'p95', 'max', 'delay p50', 'delay p99', 'delay max'],
    rows,
    { colours: false },
  );
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
