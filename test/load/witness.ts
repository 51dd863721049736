import { deepEqual, ok } from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { isSettled } from '../../cli/fault-test/checks/convergence.ts';
import { clusterReport } from '../support/cluster-report.ts';
import { eventually } from '../support/eventually.ts';
import { fillLog, fillLogUntil } from '../support/fill-log.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed } from '../support/run-command.ts';
import { verifyRows } from '../support/verify.ts';
import { Workload, type WriteHistory } from '../support/workload.ts';

// Two servers and a witness, with compacted logs. The primary dies while the replica lags by more
// than `snapshots.heldLogMiB`. The replica must take over with every acknowledged write.
// `node test/load/witness.ts`

const servers = ['n1', 'n2'];
const witness = 'n3';
const table = 'shop.writes';
const snapshots = { everyLogMiB: 1, heldLogMiB: 2, mebibytesPerSecond: 200 };
const twoPollsMs = 11_000;
const histories: WriteHistory[] = [];

await using nodes = await LoneNodes.prepared(16_000);
nodes.empty(witness);
for (const id of [...servers, witness]) {
  nodes.configure(id, { snapshots, witnesses: [witness] });
  nodes.start(id);
}
try {
  await prepare();
  await replicaLacksTheLog();
  await replicaHasNotAppliedTheLog();
  process.stdout.write(await mustSucceed(['check', '--admin', nodes.adminAddress('n1')]));
} catch (thrown) {
  process.stderr.write(await clusterReport());
  throw thrown;
}

async function prepare(): Promise<void> {
  const { primary } = await healthy();
  await using app = await nodes.connect(primary);
  await app.query('CREATE DATABASE shop');
  await app.query(`CREATE TABLE ${table} (id VARCHAR(40) PRIMARY KEY, writer_note VARCHAR(80))`);
  await fillLogUntil(app, async () => (await nodes.status(witness)).raft.firstIndex > 1);
}

/** Only the witness has the last writes, and it restarts too. */
async function replicaLacksTheLog(): Promise<void> {
  const { primary, replica } = await healthy();
  await nodes.stop(replica, 'SIGKILL');
  await writeAndKill(primary);
  await nodes.stop(witness, 'SIGKILL');
  for (const id of [witness, replica]) nodes.start(id);
  await expectTakeOver(replica, primary);
}

/** The reader keeps its lock, so the new leader has to end that session. */
async function replicaHasNotAppliedTheLog(): Promise<void> {
  const { primary, replica } = await healthy();
  await using reader = await connectRoot({ directory: nodes.directoryOf(replica) });
  await reader.query(`LOCK TABLES ${table} READ`);
  await writeAndKill(primary);
  await expectTakeOver(replica, primary);
}

async function writeAndKill(primary: string): Promise<void> {
  await using writers = new Workload({
    ports: [nodes.ports(primary).readWrite],
    user: 'app',
    password: 'secret',
    writers: 2,
    table,
    idPrefix: `${histories.length}-`,
  });
  await writers.progress(50);
  await using app = await nodes.connect(primary);
  await fillLog(app, 8 * snapshots.heldLogMiB);
  // A wrong compaction would happen at one of the next polls. Nothing shows that it did not.
  await delay(twoPollsMs);
  await writers.progress(50);
  await nodes.stop(primary, 'SIGKILL');
  histories.push(await writers.stop());
}

async function expectTakeOver(replica: string, dead: string): Promise<void> {
  const isPrimary = async () => (await nodes.primaries()).includes(replica) || null;
  await eventually(isPrimary, `${replica} has taken over`);
  await using app = await nodes.connect(replica);
  const [rows] = await app.query<RowDataPacket[]>(`SELECT id FROM ${table}`);
  const { acked, violations } = verifyRows(new Set(rows.map(({ id }) => id)), histories);
  deepEqual(violations, []);
  ok(acked > 0);
  await fillLog(app, 1);
  process.stdout.write(`${replica} has taken over with all ${acked} acknowledged writes\n`);
  nodes.start(dead);
  await healthy();
}

function healthy(): Promise<{ readonly primary: string; readonly replica: string }> {
  return eventually(async () => {
    const all = await Promise.all(servers.map((id) => nodes.status(id)));
    const primary = all.find(({ proxy }) => proxy.isGateOpen)?.node;
    const replica = servers.find((id) => id !== primary);
    return primary && replica && isSettled(all) ? { primary, replica } : null;
  }, 'both servers are up to date');
}
