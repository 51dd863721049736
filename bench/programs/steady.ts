import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { renderTable } from '../../cli/text/table.ts';
import { bytesOfTables } from '../../mysql-bridge/server/disk/data-directory.ts';
import { connectApp, runAsApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { eventually } from '../../test/support/eventually.ts';
import { diskUseOf } from '../../test/support/node-metrics.ts';
import { killAndAwait } from '../../test/support/processes.ts';

// Inserts at a steady rate: what grows on disk, what a snapshot costs commits, and how long a node
// then needs to start. Larger data is copied less often, so the log grows with it; with `--emptied`
// the table stays small, and all must be flat.
// `node bench/programs/steady.ts [--minutes 60] [--rate 1000]`

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    rate: { type: 'string', default: '1000' },
    /** The more there are, the more commits share a sync. */
    sessions: { type: 'string', default: '128' },
    emptied: { type: 'boolean', default: false },
    'every-log-mib': { type: 'string', default: '128' },
    'base-port': { type: 'string', default: '16000' },
    /** This directory is kept, with its logs. The default is a temporary directory. */
    'data-dir': { type: 'string' },
  },
});

const sessions = Number(values.sessions);
const rowsOfTable = 12;

await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  ...(values['data-dir'] !== undefined && { directory: values['data-dir'] }),
  settings: `snapshots: { everyLogMiB: ${Number(values['every-log-mib'])} }`,
});
await runAsApp(cluster, [
  'CREATE DATABASE steady',
  'CREATE TABLE steady.t (id BIGINT AUTO_INCREMENT PRIMARY KEY, note CHAR(40))',
]);
const leader = await cluster.leader();
const latenciesMs = { calm: [] as number[], snapshot: [] as number[] };
let phase: keyof typeof latenciesMs = 'calm';
const begunMs = performance.now();
const spanMs = Number(values.minutes) * 60_000;
const writing = Promise.all(Array.from({ length: sessions }, (_, session) => insert(session)));

const rows: string[][] = [];
for (let row = 1; row <= rowsOfTable; row += 1) {
  const before = inserts();
  while (performance.now() < begunMs + (row * spanMs) / rowsOfTable) {
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    phase = statuses.some(({ snapshots }) => snapshots?.isTaking) ? 'snapshot' : 'calm';
    await delay(500);
  }
  const uses = cluster.nodes.map(({ directory }) => diskUseOf(directory));
  const most = (what: string): number => Math.max(...uses.map((use) => use.get(what) ?? 0));
  const rate = ((inserts() - before) * 1000 * rowsOfTable) / spanMs;
  const figures = [(row * spanMs) / rowsOfTable / 60_000, rate];
  figures.push(
    (await bytesOfTables(join(cluster.node(leader.node).directory, 'mysql', 'data'))) / 2 ** 20,
  );
  figures.push(...['Raft log', 'binlogs', 'relay logs'].map(most));
  rows.push(figures.map((figure) => figure.toFixed(0)));
  process.stderr.write(`${row}/${rowsOfTable}: ${rows.at(-1)?.join(' ')}\n`);
  if (values.emptied) await runAsApp(cluster, ['TRUNCATE steady.t']);
}
await writing;
const headers = [
  'minute',
  'inserts/s',
  'data MiB',
  'Raft log MiB',
  'binlogs MiB',
  'relay logs MiB',
];
print(renderTable(headers, rows, { colours: false }));
const [calm, snapshot] = [p99(latenciesMs.calm), p99(latenciesMs.snapshot)];
print(
  `p99: ${calm.toFixed(0)} ms; of ${latenciesMs.snapshot.length} inserts during snapshots ` +
    `${snapshot.toFixed(0)} ms, ${(snapshot / calm).toFixed(2)} times that`,
);

for (const { id } of cluster.nodes) {
  await cluster.settled();
  const { pid, mysql } = await cluster.nodeStatus(id);
  await killAndAwait(pid);
  const killedMs = performance.now();
  await eventually(async () => {
    const { role } = (await cluster.nodeStatus(id)).mysql;
    return role === 'replica' || role === 'primary' || null;
  }, `${id} is back`);
  print(
    `${id}, ${mysql.role}, killed: back in ${((performance.now() - killedMs) / 1000).toFixed(1)} s`,
  );
}

async function insert(session: number): Promise<void> {
  await using app = await connectApp(cluster, leader.ports.readWrite);
  const everyMs = (1000 * sessions) / Number(values.rate);
  let dueMs = begunMs + (session * everyMs) / sessions;
  for (; performance.now() < begunMs + spanMs; dueMs += everyMs) {
    const earlyMs = dueMs - performance.now();
    if (earlyMs > 0) await delay(earlyMs);
    const sentMs = performance.now();
    await app.query('INSERT INTO steady.t (note) VALUES (UUID())');
    latenciesMs[phase].push(performance.now() - sentMs);
  }
}

function inserts(): number {
  return latenciesMs.calm.length + latenciesMs.snapshot.length;
}

function p99(samples: readonly number[]): number {
  return Float64Array.from(samples).sort()[Math.floor(samples.length * 0.99)] ?? Number.NaN;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
