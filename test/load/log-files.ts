import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { diskUseOf } from '../support/node-metrics.ts';
import { connectRoot } from '../support/root-connection.ts';

// The binlog and the relay log stay within the sizes of docs/operating/requirements.md, although
// one replica applies nothing for a while. A transaction above those sizes passes too.
// `node test/load/log-files.ts [--mib 400] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '400' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const rowCount = 100;
const patienceMs = 10 * 60_000;

await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  isPatient: true,
  settings: `mysql: { readerHoldMs: ${patienceMs} }`,
});
const settled = () => eventually(() => cluster.settled(), 'the replicas catch up', patienceMs);
const leader = await cluster.leader();
const blocked = cluster.nodes.find(({ id }) => id !== leader.node);
assert(blocked !== undefined);
await using app = await connectApp(cluster, leader.ports.readWrite);
await app.query('CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, n INT, b LONGBLOB)');
for (let id = 0; id < rowCount; id += 1)
  await app.query(`INSERT INTO d.t VALUES (${id}, 0, REPEAT('x', 512 * 1024))`);
await settled();

const peaks = cluster.nodes.map((node) => ({ node, binlog: 0, relay: 0 }));
const sampler = setInterval(() => {
  for (const peak of peaks) {
    const use = diskUseOf(peak.node.directory);
    peak.binlog = Math.max(peak.binlog, use.get('binlogs') ?? 0);
    peak.relay = Math.max(peak.relay, use.get('relay logs') ?? 0);
  }
}, 50);

await using reader = await connectRoot(blocked);
await reader.query('LOCK TABLES d.t READ');
// An update logs the row twice, so each commit has 1 MiB.
const commitsMs: number[] = [];
for (let count = 0; count < Number(values.mib); count += 1) {
  await app.query(`UPDATE d.t SET n = n + 1 WHERE id = ${count % rowCount}`);
  commitsMs.push(performance.now());
}
await reader.query('UNLOCK TABLES');
await settled();
clearInterval(sampler);

// MySQL compares whole seconds, so a file may stay for two.
const twoSecondsMiB = Math.max(
  ...commitsMs.map((endMs) => commitsMs.filter((ms) => ms <= endMs && ms > endMs - 2000).length),
);
const rows = peaks.map(({ node, binlog, relay }) => [
  node.id,
  node.id === leader.node ? 'primary' : `${node === blocked ? 'blocked ' : ''}replica`,
  String(binlog),
  String(relay),
]);
const headers = ['node', 'role', 'peak binlog MiB', 'peak relay log MiB'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);
process.stdout.write(`${values.mib} MiB written, at most ${twoSecondsMiB} MiB in two seconds\n`);
for (const { binlog, relay } of peaks) {
  assert(binlog <= 48 + twoSecondsMiB, 'the binlog is bounded');
  assert(relay <= 128, 'the relay log is bounded');
}

for (let count = 0; count < 2; count += 1) await app.query('UPDATE d.t SET n = n + 1');
await settled();
for (const node of cluster.nodes) {
  await using root = await connectRoot(node);
  const [[row]] = await root.query<RowDataPacket[]>('SELECT SUM(n) AS total FROM d.t');
  assert.equal(Number(row?.['total']), Number(values.mib) + 2 * rowCount);
}
process.stdout.write(`every server has all updates, also two transactions of ${rowCount} MiB\n`);
