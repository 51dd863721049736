import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { activityText } from '../../node/cluster/status/server-progress.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { isDead, kill, lifeOf, whilePaused } from '../support/processes.ts';

// The primary's node gets SIGTERM right after a long ALTER. It must serve until a replica has
// repeated the statement, and then let a slow shutdown of its MySQL finish.
// `node test/load/planned-stop.ts [--alter-seconds 30] [--base-port 16000]`

const { values } = parseArgs({
  options: {
    'alter-seconds': { type: 'string', default: '30' },
    'base-port': { type: 'string', default: '16000' },
  },
});
const patienceMs = 15 * 60_000;
const sampleRows = 200;
const slowValue = 'SHA2(REPEAT(note, 1000000), 512)';

await using cluster = await BinraftCluster.start({ basePort: Number(values['base-port']) });
const leader = await cluster.leader();
const other = cluster.nodes.find(({ id }) => id !== leader.node);
assert(other !== undefined);
await using app = await connectApp(cluster, other.readWritePort);
await app.query(`CREATE DATABASE d; CREATE TABLE d.big (id SERIAL, note CHAR(1) DEFAULT 'x');
  CREATE TABLE d.writes (id INT PRIMARY KEY)`);
const addRows = (count: number) =>
  app.query(`INSERT INTO d.big VALUES ${Array(count).fill('()').join()}`);
await addRows(sampleRows);
const sampleMs = await timed(() => app.query(`SELECT MAX(${slowValue}) FROM d.big`));
await addRows(Math.ceil((sampleRows * 1000 * Number(values['alter-seconds'])) / sampleMs));
await cluster.settled();

const alterMs = await timed(() =>
  app.query(`ALTER TABLE d.big ADD h CHAR(128) AS (${slowValue}) STORED`),
);
const [node, server] = [lifeOf(leader.pid), lifeOf(leader.mysql.pid)];
kill(node.pid, 'SIGTERM');
let [written, pauseMs] = [0, 0];
const writing = (async () => {
  while (!isDead(node)) {
    const ms = await timed(() => app.query(`INSERT INTO d.writes VALUES (${written})`));
    [written, pauseMs] = [written + 1, Math.max(pauseMs, ms)];
    await delay(50);
  }
})();

const status = () => cluster.nodeStatus(leader.node);
const { reason } = await eventually(async () => (await status()).pendingStop ?? null, 'a wait');
print(`the stop waits: ${reason}`);
await eventually(
  async () => (await status()).drain === 'stopping' || null,
  'a replica is ready',
  patienceMs,
);
while ((await status()).mysql.activity?.phase !== 'stopping') await delay(10);
await whilePaused(server.pid, async () => {
  const slow = async () => {
    const { activity } = (await status()).mysql;
    return (activity?.seconds ?? 0) >= 8 ? activityText(activity) : null;
  };
  print(await eventually(slow, 'the shutdown has taken 8 s'));
});
await writing;

print(`the ALTER took ${Math.round(alterMs)} ms, and writes paused for ${Math.round(pauseMs)} ms`);
const [[row]] = await app.query<RowDataPacket[]>('SELECT COUNT(*) AS count FROM d.writes');
assert.equal(row?.['count'], written);
assert(pauseMs < alterMs / 3, 'writes did not wait for the ALTER of a replica');
const log = JSON.stringify(cluster.logOf(leader.node));
assert.doesNotMatch(log, /stop-stalled|close-hangs|stop-impolite|stop-without-successor/);
print(`${written} writes, none failed; MySQL was not killed`);

async function timed(work: () => Promise<unknown>): Promise<number> {
  const begunMs = performance.now();
  await work();
  return performance.now() - begunMs;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
