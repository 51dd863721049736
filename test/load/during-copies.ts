import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { countEvents, type NodeEventName } from '../../cli/fault-test/node-events.ts';
import { ids, restoredRows, rowsOn, runSession, settle } from '../e2e/replay-support.ts';
import { parseEvent } from '../node/changes/change-event.ts';
import { RunningProgram } from '../node/changes/running-program.ts';
import { rowText, TableReplica } from '../node/changes/table-replica.ts';
import { clusterReport } from '../support/cluster-report.ts';
import { eventually, until } from '../support/eventually.ts';
import { fillLog, fillLogUntil } from '../support/fill-log.ts';
import { completeUntilMs, followWithBackup } from '../support/following-backup.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { LoneNodes } from '../support/lone-nodes.ts';
import { killAndAwait, whilePaused } from '../support/processes.ts';
import { mustSucceed, runCommand } from '../support/run-command.ts';

// What users do while nodes compact their logs, clone and repair: they change schemas, keep a
// backup, and read the change stream. `node test/load/during-copies.ts [ddl] [backup] [changes]`

const cases = { ddl: ddlDuringClone, backup: backupBehindCompaction, changes: changesAcrossRepair };
const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(cases);
ok(
  chosen.every((name) => name in cases),
  `the cases are ${Object.keys(cases)}`,
);
const basePort = 16_000;

await using nodes = await LoneNodes.prepared(basePort);
for (const id of ids) {
  nodes.configure(id, { snapshots: { everyLogMiB: 1, heldLogMiB: 2, mebibytesPerSecond: 30 } });
  nodes.start(id);
}
// These nodes are patient, so the primary stays the same.
const primary = await settle(nodes);
const [replica = ''] = ids.filter((id) => id !== primary);
const admin = ['--admin', nodes.adminAddress(primary)];
await run('CREATE DATABASE shop');
await compactPast();
try {
  for (const [name, tryCase] of Object.entries(cases)) {
    if (!chosen.includes(name)) continue;
    const result = await tryCase();
    await settle(nodes);
    match(await mustSucceed(['check', ...admin]), /EQUAL/);
    process.stdout.write(`${name}: ${result}\n`);
  }
} catch (thrown) {
  process.stderr.write(await clusterReport());
  throw thrown;
}

/** A clone whose GTIDs do not match its data would repeat a statement or miss one, and stop. */
async function ddlDuringClone(): Promise<string> {
  await nodes.stop(replica, 'SIGKILL');
  nodes.empty(replica);
  nodes.start(replica);
  await until(() => logged('clone-begun') > 0, `${replica} clones`);
  let rounds = 0;
  for (; logged('clone-received') + logged('clone-failed') === 0; rounds += 1)
    await run(...migration(`m${rounds}`));

  doesNotMatch(nodes.outputOf(replica), /clone-failed/);
  await settle(nodes);
  for (const id of ids) doesNotMatch(nodes.outputOf(id), /applier-stands-still|reseed-wanted/);
  equal(logged('clone-begun'), 1);
  ok(rounds > 1, 'the clone has blocked the statements');
  return `${rounds * migration('').length} statements ran during one clone`;
}

function migration(schema: string): readonly string[] {
  return [
    `CREATE DATABASE ${schema}`,
    `USE ${schema}`,
    'CREATE TABLE a (id INT PRIMARY KEY, n INT, body TEXT)',
    "INSERT INTO a VALUES (1, 1, 'one'), (2, 2, 'two')",
    'ALTER TABLE a ADD added INT DEFAULT 7, ALGORITHM = INSTANT',
    'CREATE INDEX by_n ON a (n)',
    'ALTER TABLE a MODIFY n BIGINT',
    'CREATE TABLE b (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2',
    'INSERT INTO b VALUES (1), (2)',
    'TRUNCATE b',
    'INSERT INTO b VALUES (1), (3)',
    'RENAME TABLE a TO c, b TO a, c TO b',
    'OPTIMIZE TABLE b',
    'CREATE VIEW v AS SELECT id FROM b',
    'CREATE TRIGGER counts BEFORE INSERT ON b FOR EACH ROW SET NEW.n = 0',
    'DROP TABLE IF EXISTS missing',
    'DROP TABLE a',
  ];
}

/** The backup hangs while the log moves on. It must report the gap, and restore both sides. */
async function backupBehindCompaction(): Promise<string> {
  const target = join(nodes.directory, 'backup');
  const backup = followWithBackup(target, admin, 'inherit');
  using _stop = { [Symbol.dispose]: () => backup.kill('SIGKILL') };
  const backedUp = (sinceMs = Date.now()) =>
    eventually(async () => (await completeUntilMs(target)) > sinceMs || null, 'it is backed up');
  await run('CREATE TABLE shop.orders (id INT PRIMARY KEY)');
  await backedUp();
  const before = await insertOrder(1);
  await backedUp();
  await eventually(async () => {
    const [reader] = (await nodes.status(primary)).snapshots?.readers ?? [];
    return (reader !== undefined && reader.snapshotIndex === undefined) || null;
  }, 'the backup has reported the end of its copy, during which it may hold any amount of log');
  let inGap = '';

  await whilePaused(backup.pid ?? 0, async () => {
    // The first entries may still reach the backup's socket.
    await compactPast(32);
    inGap = await insertOrder(2);
    await compactPast();
  });

  await backedUp();
  await insertOrder(3);
  await backedUp();
  const isReported = async () =>
    /has\s+a\s+gap/.test((await runCommand(['status', ...admin])).output);
  await eventually(async () => (await isReported()) || null, 'status reports the gap');
  await killAndAwait(backup.pid ?? 0);
  equal((await mustSucceed(['backup', 'verify', target])).match(/It covers/g)?.length, 2);
  const restore = [target, '--port', String(basePort + 50)];
  const sql = 'SELECT id FROM shop.orders';
  const early = await restoredRows([...restore, '--to-gtid', before], `${target}-early`, sql);
  deepEqual(early.rows, [[1]]);
  deepEqual((await restoredRows(restore, `${target}-late`, sql)).rows, [[1], [2], [3]]);
  const into = ['--into', `${target}-gap`, '--exit'];
  const refused = await runCommand(['restore', ...restore, '--to-gtid', inGap, ...into]);
  match(refused.output, /RESTORE_MOMENT_UNKNOWN.* only in a snapshot/);
  return 'both sides of the gap are restored, and a point in it is refused';
}

/** Returns the GTID. */
async function insertOrder(id: number): Promise<string> {
  await run(`INSERT INTO shop.orders VALUES (${id})`);
  return String(await rowsOn(nodes, primary, 'SELECT @@gtid_executed')).replace(/:1-/, ':');
}

/** The consumer reads only from the node that is repaired, first by rows and then by a clone. */
async function changesAcrossRepair(): Promise<string> {
  const table = 'shop.stock';
  await run(`CREATE TABLE ${table} (id INT PRIMARY KEY, n INT)`);
  await settle(nodes);
  const cursor = join(nodes.directory, 'cursor');
  const login = ['--user', 'binlog', '--password-file', join(nodes.directory, 'binlog.password')];
  const source = ['--nodes', `127.0.0.1:${nodes.ports(replica).binlog}`, ...login];
  using stream = RunningProgram.changes([
    table,
    ...source,
    '--name=stock',
    '--exec=cat',
    '--cursor-file',
    cursor,
  ]);
  await stream.until(() => existsSync(cursor), 'the stream has begun');
  await run(`INSERT INTO ${table} VALUES (1, 0), (2, 0)`);
  let changes = 2;

  // A table that differs for the second time is not repaired by rows.
  for (const event of ['rows-repaired', 'server-from-snapshot'] as const) {
    await settle(nodes);
    const count = logged(event);
    const flaw = [`UPDATE ${table} SET n = -1 WHERE id = 1`];
    await writeHidden({ directory: nodes.directoryOf(replica) }, await nodes.status(replica), flaw);
    const checking = runCommand(['check', table, ...admin]);
    await eventually(async () => {
      await run(`UPDATE ${table} SET n = n + 1 WHERE id = 2`);
      changes += 1;
      return logged(event) > count || null;
    }, `${replica} logs ${event}`);
    await checking;
    await run(`UPDATE ${table} SET n = n + 1`);
    changes += 2;
  }

  await stream.until(() => stream.lines.length >= changes, `${changes} events have arrived`);
  const built = new TableReplica();
  for (const line of stream.lines) built.apply(parseEvent(line));
  await using app = await nodes.connect(primary);
  const [rows] = await app.query<RowDataPacket[]>(`SELECT * FROM ${table} ORDER BY id`);
  deepEqual([built.faults, built.rowsOf(table)], [[], rows.map(rowText)]);
  equal(stream.lines.length, changes);
  return `each of ${changes} changes has arrived once, and none of a repair`;
}

/** Lets the log grow until all nodes have compacted all that it holds now. */
async function compactPast(mebibytesMin = 1): Promise<void> {
  await using app = await nodes.connect(primary);
  await fillLog(app, mebibytesMin);
  const { commitIndex } = (await nodes.status(primary)).raft;
  await fillLogUntil(app, async () => {
    const statuses = await Promise.all(ids.map((id) => nodes.status(id)));
    return statuses.every(({ raft }) => raft.firstIndex > commitIndex);
  });
}

function run(...statements: readonly string[]): Promise<void> {
  return runSession(nodes, primary, statements);
}

function logged(event: NodeEventName): number {
  return countEvents(nodes.outputOf(replica), event);
}
