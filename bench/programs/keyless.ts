import { parseArgs } from 'node:util';
import { connectApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';

// How long the replicas need for a bulk UPDATE of a table without a key, beside the primary. The
// primary's time is what the client waits; the replicas' time begins when the client has its OK.
// `node bench/programs/keyless.ts [--rows 100000]`

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: '100000' },
    'base-port': { type: 'string', default: '16500' },
  },
});
const ratioMax = 3;
const shapes = [
  { name: 'narrow rows', text: "'a'", index: '' },
  { name: 'rows of 250 bytes', text: "RPAD(n, 240, 'x')", index: '' },
  { name: 'rows of 1000 bytes', text: "RPAD(n, 990, 'x')", index: '' },
  { name: 'an index with 10 values', text: "RPAD(n, 60, 'x')", index: ', KEY (kind)' },
  { name: 'a nullable unique key', text: "'a'", index: ', UNIQUE (n)' },
  {
    name: 'that key, shifted',
    text: "'a'",
    index: ', UNIQUE (n)',
    change: 'n = n + 1 ORDER BY n DESC',
  },
];

await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
await app.query(
  `CREATE DATABASE keyless; USE keyless; SET cte_max_recursion_depth = ${values.rows}`,
);
print('table', 'primary ms', 'replicas ms', 'ratio');
for (const { name, text, index, change = 'v = v + 1' } of shapes) {
  await app.query(`CREATE TABLE t (n INT, kind INT, v INT, text VARCHAR(1000)${index})`);
  await app.query(`INSERT INTO t
    WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${values.rows})
    SELECT n, n % 10, 0, ${text} FROM s`);
  await cluster.settled();
  const begunMs = performance.now();
  await app.query(`UPDATE t SET ${change}`);
  const primaryMs = performance.now() - begunMs;
  await cluster.settled();
  const replicasMs = performance.now() - begunMs - primaryMs;
  print(name, primaryMs.toFixed(0), replicasMs.toFixed(0), (replicasMs / primaryMs).toFixed(2));
  // MySQL's applier looks up each value of a nullable unique key, which alone reaches the limit.
  const hasLimit = !index.includes('UNIQUE');
  if (hasLimit && replicasMs > ratioMax * primaryMs) process.exitCode = 1;
  await app.query('DROP TABLE t');
}

function print(name: string, ...figures: string[]): void {
  const cells = figures.map((figure) => figure.padStart(12));
  process.stdout.write(`${name.padEnd(24)}${cells.join('')}\n`);
}
