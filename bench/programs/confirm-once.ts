import { parseArgs } from 'node:util';
import type { Connection } from 'mysql2/promise';
import { renderTable } from '../../cli/text/table.ts';
import { connectApp, runAsApp } from '../../test/support/app-connection.ts';
import { BinraftCluster } from '../../test/support/binraft-cluster.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { farWithOwnDisk, loopback } from '../core/profiles.ts';
import { median, ratioInterval } from '../core/statistics.ts';
import { benchPorts, defaultBasePort } from '../ports.ts';
import { Slowdown } from '../slowdown/slowdown.ts';

// The time of one session's transaction with the default leadership checks, with `confirmOnce`,
// and with `reads: lease`. The three take turns, so other load on the machine slows them alike.
// `node bench/programs/confirm-once.ts [--seconds 25]`: the time of each row, and of the warm-up.

const { values } = parseArgs({ options: { seconds: { type: 'string', default: '25' } } });
const rowMs = 1000 * Number(values.seconds);
const transactionsPerTurn = 5;
const transaction = [
  'BEGIN',
  ...Array.from({ length: 8 }, (_, at) => `SELECT n FROM bench.t WHERE id = ${at + 1}`),
  'UPDATE bench.t SET n = n + 1 WHERE id = 1',
  'UPDATE bench.t SET n = n - 1 WHERE id = 2',
  'COMMIT',
];

const [plainPorts, leasePorts] = [benchPorts(defaultBasePort), benchPorts(defaultBasePort + 400)];
using directory = temporaryDirectory();
await using slowdown = await Slowdown.prepare({
  compiler: ['cc'],
  directory: directory.path,
  ports: [...plainPorts.betweenNodes, ...leasePorts.betweenNodes],
});
await using plainCluster = await startCluster(plainPorts.binraftBase, 'read-index');
await using leaseCluster = await startCluster(leasePorts.binraftBase, 'lease');
await using plain = await connectLeader(plainCluster);
await using once = await connectLeader(plainCluster);
await using lease = await connectLeader(leaseCluster);
await once.query('SET @binraft_confirm_once = 1');

// JavaScript is compiled while it runs, so both clusters get the same load first.
await takeTurns([plain, once, lease, lease]);
const rows: string[][] = [];
for (const profile of [loopback, farWithOwnDisk]) {
  for (const level of ['REPEATABLE READ', 'READ COMMITTED']) {
    for (const session of [plain, once, lease])
      await session.query(`SET SESSION TRANSACTION ISOLATION LEVEL ${level}`);
    await slowdown.imitate(profile);
    const [plainMs = [], ...othersMs] = await takeTurns([plain, once, lease]);
    await slowdown.requireEffect(profile, 3 * transactionsPerTurn * plainMs.length);
    rows.push([
      `${profile.roundTripMs} ms`,
      level,
      medianText(plainMs),
      ...othersMs.map((times) => `${medianText(times)} (${ratioText(times, plainMs)})`),
    ]);
  }
}
const headers = ['added round trip', 'isolation level', 'default', 'confirmOnce', 'reads: lease'];
process.stdout.write(`${renderTable(headers, rows, { colours: false })}\n`);

function startCluster(basePort: number, reads: string): Promise<BinraftCluster> {
  return BinraftCluster.start({ basePort, launcher: slowdown.launcher, args: ['--reads', reads] });
}

async function connectLeader(cluster: BinraftCluster): ReturnType<typeof connectApp> {
  await runAsApp(cluster, [
    'CREATE DATABASE IF NOT EXISTS bench',
    'CREATE TABLE IF NOT EXISTS bench.t (id INT PRIMARY KEY, n INT NOT NULL DEFAULT 0)',
    'REPLACE INTO bench.t (id) VALUES (1), (2), (3), (4), (5), (6), (7), (8)',
  ]);
  return await connectApp(cluster, (await cluster.leader()).ports.readWrite);
}

/** For each session, the median time of a transaction in each round. */
async function takeTurns(sessions: readonly Connection[]): Promise<readonly number[][]> {
  const turns = sessions.map((session) => ({ session, times: [] as number[] }));
  const endMs = performance.now() + rowMs;
  // The order alternates, because replicas still apply the end of a turn during the next.
  for (let order = turns; performance.now() < endMs; order = order.toReversed()) {
    for (const { session, times } of order) times.push(await turnMs(session));
  }
  return turns.map(({ times }) => times);
}

async function turnMs(session: Connection): Promise<number> {
  const times: number[] = [];
  while (times.length < transactionsPerTurn) {
    const begunMs = performance.now();
    for (const sql of transaction) await session.query(sql);
    times.push(performance.now() - begunMs);
  }
  return median(times) ?? Number.NaN;
}

function medianText(times: readonly number[]): string {
  return `${median(times)?.toFixed(1)} ms`;
}

/** The ratio within a round, and its 95% interval. */
function ratioText(times: readonly number[], plainMs: readonly number[]): string {
  const ratio = ratioInterval(times.map((ms, round) => ms / (plainMs[round] ?? Number.NaN)));
  if (ratio === null) return 'too few rounds';
  return `${ratio.median.toFixed(2)}; ${ratio.min.toFixed(2)}-${ratio.max.toFixed(2)}`;
}
