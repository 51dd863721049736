import { parseArgs } from 'node:util';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { processorSecondsOf } from '../../test/support/processes.ts';

// How long the replicas need for updates of a table without a key, beside the primary. The
// primary's time is what the client waits. The replicas' time begins when the client has its last
// OK, and their processor time, of nodes and servers together, with the first statement.
// `node bench/programs/keyless.ts [--rows 100000] [--only WORD]`

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '100000' },
    only: { type: 'string', default: '' },
    'base-port': { type: 'string', default: '16500' },
  },
});
const ratioMax = 3;
const rows = Number(values.rows);
const smallRows = Math.ceil(rows / 10);
const bulk = { rows, text: "'a'", index: '', changes: ['v = v + 1'] };
/** One statement for each number, which `rowOf` turns into that of a row. */
const small = (count: number, rowOf: (at: number) => number) => ({
  ...bulk,
  rows: smallRows,
  changes: Array.from({ length: count }, (_, at) => `v = v + 1 WHERE n = ${rowOf(at)}`),
});
const scattered = (at: number): number => 1 + ((at * 7919) % smallRows);
const shapes = [
  { ...bulk, name: 'narrow rows' },
  { ...bulk, name: 'rows of 250 bytes', text: "RPAD(n, 240, 'x')" },
  { ...bulk, name: 'rows of 1000 bytes', text: "RPAD(n, 990, 'x')" },
  { ...bulk, name: 'an index with 10 values', text: "RPAD(n, 60, 'x')", index: ', KEY (kind)' },
  { ...bulk, name: 'a nullable unique key', index: ', UNIQUE (n)' },
  {
    ...bulk,
    name: 'that key, shifted',
    index: ', UNIQUE (n)',
    changes: ['n = n + 1 ORDER BY n DESC'],
  },
  { ...bulk, name: 'a unique key of NULLs', index: ', UNIQUE (other)' },
  { ...small(500, scattered), name: 'single rows' },
  { ...small(3000, scattered), name: 'single rows, an index', index: ', KEY (n)' },
  { ...small(3000, scattered), name: 'single rows, unique key', index: ', UNIQUE (n)' },
  { ...small(500, (at) => scattered(1 + (at % 20))), name: 'single rows, the same 20' },
  { ...small(500, () => 1), name: 'single rows, the first' },
];

await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
const leader = await cluster.leader();
await using app = await connectApp(cluster, leader.ports.readWrite);
await app.query(`CREATE DATABASE keyless; USE keyless; SET cte_max_recursion_depth = ${rows}`);
const replicaPids = (await cluster.settled())
  .filter(({ node }) => node !== leader.node)
  .flatMap(({ pid, mysql }) => [pid, mysql.pid ?? []].flat());
const processorMs = (): number =>
  replicaPids.reduce((sum, pid) => sum + 1000 * (processorSecondsOf(pid) ?? 0), 0);

print('table', 'primary ms', 'replicas ms', 'ratio', 'processor ms');
for (const shape of shapes.filter(({ name }) => name.includes(values.only))) {
  const { name, text, index, changes } = shape;
  await app.query(`CREATE TABLE t (n INT, kind INT, v INT, text VARCHAR(1000), other INT${index})`);
  await app.query(`INSERT INTO t
    WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${shape.rows})
    SELECT n, n % 10, 0, ${text}, NULL FROM s`);
  await cluster.settled();
  const [begunMs, usedMs] = [performance.now(), processorMs()];
  for (const change of changes) await app.query(`UPDATE t SET ${change}`);
  const primaryMs = performance.now() - begunMs;
  await cluster.settled();
  const replicasMs = performance.now() - begunMs - primaryMs;
  const ratio = (replicasMs / primaryMs).toFixed(2);
  const replicasUsedMs = processorMs() - usedMs;
  print(name, primaryMs.toFixed(0), replicasMs.toFixed(0), ratio, replicasUsedMs.toFixed(0));
  // MySQL's applier looks up each value of a nullable unique key, which alone reaches the limit.
  const hasLimit = !index.includes('UNIQUE');
  if (hasLimit && replicasMs > ratioMax * primaryMs) process.exitCode = 1;
  await app.query('DROP TABLE t');
}

function print(name: string, ...figures: string[]): void {
  const cells = figures.map((figure) => figure.padStart(14));
  process.stdout.write(`${name.padEnd(26)}${cells.join('')}\n`);
}
