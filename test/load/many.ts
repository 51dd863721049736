import { parseArgs } from 'node:util';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { answerOf, askNode } from '../../cli/client/admin-client.ts';
import { renderTable } from '../../cli/text/table.ts';
import type { TransferReport } from '../../node/cluster/local-member.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { memoryOf, openHandlesOf } from '../support/process-memory.ts';
import { kill } from '../support/processes.ts';

// Thousands of sessions write to thousands of tables, through a switchover and a failover. Every
// session must survive the switchover, and every acknowledged row must be on each server.
// `node test/load/many.ts [--sessions 3000] [--tables 20000] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    sessions: { type: 'string', default: '3000' },
    tables: { type: 'string', default: '20000' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const sessionCount = Number(values.sessions);
const tableCount = Number(values.tables);
const patienceMs = 30 * 60_000;
const steps: string[][] = [];
const faults: string[] = [];
/** Each row has its own id, and is in the table with that number modulo `tableCount`. */
const acknowledged: number[] = [];
let nextId = 0;

await using cluster = await BinraftCluster.start({
  basePort: Number(values['base-port']),
  isPatient: true,
  settings: `{ proxy: { sessionsMax: ${sessionCount + 10} }, mysql: { bufferPoolMiB: 1024, redoLogMiB: 256 } }`,
});

await step(`create ${tableCount} tables`, createTables);
await step('replicas catch up', settled);
let sessions: Connection[] = [];
await step(`open ${sessionCount} sessions`, openSessions);
await step('write to every table', () => write(Math.max(tableCount, sessionCount)));
await printUse();

await step('switchover while all sessions write', async () => {
  await settled();
  const [report] = await Promise.all([switchOver(), write(sessionCount)]);
  process.stdout.write(`${JSON.stringify(report)}\n`);
  if (report.outcome !== 'handed-over') faults.push(`no switchover: ${report.reason}`);
});
await step('each session has its state, and writes', async () => {
  await checkSessions();
  await write(sessionCount);
});

await step('failover while all sessions write', async () => {
  const { mysql, pid, raft } = await cluster.leader();
  const before = acknowledged.length;
  const writing = write(sessionCount, { mayFail: true });
  await eventually(async () => acknowledged.length > before || null, 'a write succeeds');
  for (const victim of [mysql.pid, pid]) kill(victim, 'SIGKILL');
  await eventually(
    async () => (await cluster.leader()).raft.term > raft.term || null,
    'a failover',
  );
  await writing;
});
await step('the killed node is back', settled);
await step(`open ${sessionCount} sessions again, and write`, async () => {
  await openSessions();
  await write(sessionCount);
});
await step('every acknowledged row is on each server', checkRows);
for (const session of sessions) session.destroy();
await step('stop the cluster', async () => {
  const status = await cluster.stop();
  const stalled = cluster.nodes.filter(({ id }) =>
    /stop-stalled|close-hangs/.test(JSON.stringify(cluster.logOf(id))),
  );
  if (status !== 0 || stalled.length > 0) faults.push(`the stop failed: ${cluster.output}`);
});

print(['step', 'seconds'], steps);
for (const fault of new Set(faults)) process.stdout.write(`FAULT: ${fault}\n`);
process.stdout.write(`${acknowledged.length} rows acknowledged, ${faults.length} faults\n`);
process.exitCode = faults.length === 0 ? 0 : 1;

async function step(name: string, work: () => Promise<void>): Promise<void> {
  process.stdout.write(`… ${name}\n`);
  const begunMs = performance.now();
  await work();
  steps.push([name, ((performance.now() - begunMs) / 1000).toFixed(1)]);
}

async function settled(): Promise<void> {
  await eventually(() => cluster.settled(), 'all replicas have caught up', patienceMs);
}

/** The nodes have scaled deadlines and this process has not, so it must wait longer than usual. */
async function switchOver(): Promise<TransferReport> {
  const address = {
    host: '127.0.0.1',
    port: cluster.node((await cluster.leader()).node).adminPort,
  };
  const request = { body: { target: null }, timeoutMs: patienceMs };
  return (await answerOf(await askNode(address, '/transfer', request))) as TransferReport;
}

/** Runs `work` for each number below `count`, with `width` of them at a time. */
async function inParallel(
  { count, width }: { readonly count: number; readonly width: number },
  work: (number: number, lane: number) => Promise<void>,
): Promise<void> {
  const lanes = Array.from({ length: Math.min(width, count) }, async (_, lane) => {
    for (let number = lane; number < count; number += width) await work(number, lane);
  });
  await Promise.all(lanes);
}

async function createTables(): Promise<void> {
  const port = (await cluster.leader()).ports.readWrite;
  const creators = await Promise.all(Array.from({ length: 8 }, () => connectApp(cluster, port)));
  await creators[0]?.query('CREATE DATABASE many');
  await inParallel({ count: tableCount, width: creators.length }, async (table, lane) => {
    await creators[lane]?.query(`CREATE TABLE many.t${table} (id INT PRIMARY KEY, note TEXT)`);
  });
  for (const creator of creators) creator.destroy();
}

/** The sessions are spread over all nodes. */
async function openSessions(): Promise<void> {
  for (const session of sessions) session.destroy();
  sessions = [];
  await inParallel({ count: sessionCount, width: 100 }, async (number) => {
    const port = cluster.nodes[number % cluster.nodes.length]?.readWritePort ?? 0;
    const session = await connectApp(cluster, port);
    await session.query(`SET @number = ${number}`);
    sessions[number] = session;
  });
}

/** All sessions write at the same time. */
async function write(count: number, { mayFail = false } = {}): Promise<void> {
  await inParallel({ count, width: sessions.length }, async (_, lane) => {
    const id = nextId++;
    try {
      await sessions[lane]?.query(`INSERT INTO many.t${id % tableCount} VALUES (${id}, 'x')`);
      acknowledged.push(id);
    } catch (thrown) {
      if (!mayFail) faults.push(`a write failed: ${messageOf(thrown)}`);
    }
  });
}

async function checkSessions(): Promise<void> {
  await inParallel({ count: sessionCount, width: 100 }, async (number) => {
    const answer = await sessions[number]
      ?.query<RowDataPacket[]>('SELECT @number AS n')
      .then(([rows]) => rows[0]?.['n'], messageOf);
    if (answer !== number) faults.push(`a session did not move whole: ${answer}`);
  });
}

/** A replica serves its own read-only port, and the primary is read through the read-write port. */
async function checkRows(): Promise<void> {
  await settled();
  for (const { node, mysql, ports } of await cluster.settled()) {
    const port = mysql.role === 'primary' ? ports.readWrite : ports.readOnly;
    await using reader = await connectApp(cluster, port);
    const found = new Set<number>();
    for (let first = 0; first < tableCount; first += 50) {
      const length = Math.min(50, tableCount - first);
      const selects = Array.from({ length }, (_, at) => `SELECT id FROM many.t${first + at}`);
      const [rows] = await reader.query<RowDataPacket[]>(selects.join(' UNION ALL '));
      for (const { id } of rows) found.add(id);
    }
    const lost = acknowledged.filter((id) => !found.has(id));
    if (lost.length > 0) faults.push(`${node} lacks ${lost.length} acknowledged rows`);
  }
}

async function printUse(): Promise<void> {
  await settled();
  const rows = (await cluster.settled()).flatMap(({ node, pid, mysql }) =>
    Object.entries({ node: pid, [`MySQL, ${mysql.role}`]: mysql.pid ?? 0 }).map(([name, own]) => [
      `${node} ${name}`,
      `${memoryOf(own).privateMiB} MiB`,
      String(openHandlesOf(own)),
    ]),
  );
  print(['process', 'private memory', 'open files'], rows);
}

function print(headers: readonly string[], table: readonly (readonly string[])[]): void {
  process.stdout.write(`\n${renderTable(headers, table, { colours: false })}\n\n`);
}
