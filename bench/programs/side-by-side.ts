import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import { kill } from '../../test/support/processes.ts';
import { StockMySql } from '../../test/support/stock-mysql.ts';

// Small commits beside one large transaction, at a plain server and at three nodes, whose leader
// then dies.
// `node bench/programs/side-by-side.ts [--rows 1000000] [--row-bytes 100] [--rounds 3]`

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '1000000' },
    'row-bytes': { type: 'string', default: '100' },
    rounds: { type: 'string', default: '3' },
    'base-port': { type: 'string', default: '16000' },
  },
});

const samplingMs = 300;
const smallInsert = 'INSERT INTO side.small VALUES ()';
const largeInsert = `INSERT INTO side.large
  WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${Number(values.rows)})
  SELECT n, REPEAT('x', ${Number(values['row-bytes'])}) FROM numbers`;

await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
await using plain = await StockMySql.start();
const table: string[][] = [];
for (let round = 1; round <= Number(values.rounds); round += 1) {
  process.stderr.write(`round ${round}\n`);
  await cluster.settled();
  const alone = await sideBySide(() => plain.connect());
  const { node, pid, ports } = await cluster.leader();
  const replicated = await sideBySide(() => connectApp(cluster, ports.readWrite));
  const [other] = cluster.nodes.filter(({ id }) => id !== node);
  const committedMs = performance.now();
  const forecast = await forecastSeconds(other?.id ?? '');
  kill(pid, 'SIGKILL');
  const write = async () => {
    await using session = await connectApp(cluster, other?.readWritePort ?? 0);
    return await session.query(smallInsert);
  };
  await eventually(write, 'writes are back');
  const gap = (performance.now() - committedMs) / 1000;
  table.push([...alone, ...replicated, forecast, gap].map((seconds) => `${seconds.toFixed(2)} s`));
}
const headers = [
  'plain: large',
  'slowest small',
  'binraft: large',
  'slowest small',
  'status said',
  'writes back',
];
process.stdout.write(`${renderTable(headers, table, { colours: false })}\n`);

/** Seconds of the large transaction, and of the slowest small one. */
async function sideBySide(connect: () => Promise<Connection>): Promise<readonly number[]> {
  const [large, small] = [await connect(), await connect()];
  for (const sql of [
    ...['DROP DATABASE IF EXISTS side', 'CREATE DATABASE side'],
    'CREATE TABLE side.large (id INT PRIMARY KEY, text VARCHAR(4000))',
    'CREATE TABLE side.small (id INT AUTO_INCREMENT PRIMARY KEY)',
    `SET cte_max_recursion_depth = ${Number(values.rows)}`,
  ])
    await large.query(sql);
  const whole = secondsOf(large.query(largeInsert));
  let slowest = 0;
  while ((await Promise.race([whole, delay(20, null)])) === null)
    slowest = Math.max(slowest, await secondsOf(small.query(smallInsert)));
  large.destroy();
  small.destroy();
  return [await whole, slowest];
}

/** A replica's estimate of its catch-up time, once it has seen everything that is committed. */
async function forecastSeconds(id: string): Promise<number> {
  await delay(samplingMs);
  return (await cluster.nodeStatus(id)).mysql.takeOverSeconds ?? 0;
}

async function secondsOf(work: Promise<unknown>): Promise<number> {
  const begunMs = performance.now();
  await work;
  return (performance.now() - begunMs) / 1000;
}
