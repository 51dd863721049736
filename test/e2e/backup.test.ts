import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import type { BackupReport } from '../../node/cluster/status/backup-report.ts';
import { newestBackups } from '../../node/cluster/status/backup-status.ts';
import { reachedOf } from '../../node/cluster/status/node-status.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { anyTls } from '../support/cluster-settings.ts';
import { eventually } from '../support/eventually.ts';
import { completeUntilMs, followWithBackup } from '../support/following-backup.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { killAndAwait } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { type Ended, mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import { untilVerified } from '../support/verified-nodes.ts';

// Backs up a running cluster, and restores exactly the rows from before a DROP TABLE.

const basePort = basePortOf('backup');
const scratch = mkdtempSync(join(tmpdir(), 'binraft-backup-test-'));
const manualBackup = join(scratch, 'archive');
/** The backup that the nodes run by themselves. `manualBackup` is written by commands. */
const unattended = join(scratch, 'unattended');
const settings = `
  mysql: { options: { div_precision_increment: 8, default_week_format: 3, thread_stack: 2M } }
  backup: { target: '${unattended}' }`;
let cluster: BinraftCluster;
let following: ChildProcess | null = null;

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort,
    settings,
    isPatient: true,
    hasProductionOptions: true,
  });
});

afterAll(async () => {
  following?.kill('SIGKILL');
  await cluster?.[Symbol.asyncDispose]();
  rmSync(scratch, { recursive: true, force: true });
});

const admin = (): readonly string[] => ['--admin', `127.0.0.1:${cluster.nodes[0]?.adminPort}`];

function follow(): ChildProcess {
  following = followWithBackup(manualBackup, admin());
  return following;
}

async function connect(): Promise<Connection> {
  const { ports } = await cluster.leader();
  const [user, password] = ['administrator', administratorPassword()];
  return await createConnection({
    ...anyTls,
    host: '127.0.0.1',
    port: ports.readWrite,
    user,
    password,
  });
}

function administratorPassword(): string {
  return readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim();
}

/** Adds rows whatever happens to leaders; a statement that failed is followed by another one. */
async function addRows(count: number): Promise<void> {
  let added = 0;
  await eventually(async () => {
    const connection = await connect();
    try {
      for (; added < count; added += 1)
        await connection.query('INSERT INTO shop.orders (note) VALUES (UUID())');
      return true;
    } finally {
      connection.destroy();
    }
  }, `${count} rows are added`);
}

/** Followers and a restored server expect rows, and must take this all the same. */
async function addRowByStatement(): Promise<void> {
  await eventually(async () => {
    await using root = await connectRoot(cluster.node((await cluster.leader()).node));
    await root.query('SET SESSION binlog_format = STATEMENT');
    return await root.query("INSERT INTO shop.orders (note) VALUES ('by statement')");
  }, 'a statement is logged');
}

async function checksums(connection: Connection, ...tables: readonly string[]): Promise<unknown> {
  const [rows] = await connection.query(`CHECKSUM TABLE ${tables.join(', ')}`);
  return rows;
}

/** Waits until the running backup has everything that is committed now. */
async function caughtUp(): Promise<void> {
  const nowMs = Date.now();
  await eventually(
    async () => (await completeUntilMs(manualBackup)) > nowMs || null,
    'the backup has caught up',
  );
}

/** The node that runs the backup of `node.yaml`, once that is another process than `before`. */
async function backupRunner(before = ''): Promise<BackupReport> {
  return await eventually(async () => {
    const backups = newestBackups(reachedOf(await cluster.status()));
    const report = backups.find(({ target }) => target === unattended)?.report;
    return report?.state === 'running' && report.writer !== before ? report : null;
  }, 'a node runs the backup');
}

test('a backup survives leader changes and its own restart, and restores the state before a DROP TABLE', async () => {
  const before = await connect();
  await before.query('CREATE DATABASE shop');
  // A restored server computes these columns itself, so it needs the cluster's server options.
  await before.query(`CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT,
    total INT DEFAULT 100, day DATE DEFAULT '2027-01-01',
    third DECIMAL(20, 12) AS (CAST(total / 3 AS CHAR)) STORED, week INT AS (WEEK(day)) STORED)`);
  await before.query('CREATE TABLE shop.kept AS SELECT 1 AS id');
  before.destroy();

  const first = follow();
  await addRows(50);
  await caughtUp();
  await addRowByStatement();
  const striking = addRows(500);
  await strikeLeader(cluster, 'both');
  await killAndAwait(first.pid ?? 0);
  const second = follow();
  await striking;
  await allNodesBack(cluster);
  const runner = await backupRunner();
  const takingOver = addRows(200);
  await killAndAwait((await cluster.nodeStatus(runner.runsOn)).pid);
  const successor = await backupRunner(runner.writer);
  await takingOver;
  await allNodesBack(cluster);
  const moving = addRows(300);
  await strikeLeader(cluster, 'transfer');
  await moving;
  await caughtUp();

  const connection = await connect();
  const orders = await checksums(connection, 'shop.orders');
  await connection.query('USE shop');
  await connection.query('DROP TABLE orders');
  await connection.query('INSERT INTO kept VALUES (2)');
  const closed = new Promise((resolve) => second.once('close', resolve));
  second.kill('SIGINT');
  expect(await closed).toBe(0);
  expect(await runCommand(['backup', manualBackup, ...admin()])).toMatchObject({ status: 0 });
  const verified = await runCommand(['backup', 'verify', manualBackup]);
  expect(verified.output).toContain('The backup is whole');
  expect(verified.status).toBe(0);

  const beside = await runCommand(['backup', unattended, ...admin()]);
  expect(beside).toEqual({ status: 0, output: expect.stringContaining('and has everything') });
  expect(await backupRunner()).toMatchObject({ writer: successor.writer });

  const into = (name: string, target = manualBackup): readonly string[] => [
    ...['restore', target, '--into', join(scratch, name), '--port', String(basePort + 400)],
    ...admin(),
  ];
  const drop = ['--before', 'DROP TABLE shop.orders'];
  const restored = await runCommand([
    ...into('drop', unattended),
    ...drop,
    '--copy-back',
    'shop.orders',
  ]);
  expect(restored.status, restored.output).toBe(0);
  expect(restored.output).toMatch(
    /default_week_format=3, div_precision_increment=8, .*plugin_load_add=.*, thread_stack=2M \(from the/,
  );
  expect(await checksums(connection, 'shop.orders')).toEqual(orders);

  expect(await runCommand(['backup', manualBackup, ...admin()])).toMatchObject({ status: 0 });
  await whileRunning(into('end'), /Ctrl-C stops it/, async () => {
    const password = readFileSync(join(scratch, 'end', 'root.password'), 'utf8').trim();
    const socketPath = join(scratch, 'end', 'run', 'mysqld.sock');
    const copy = await createConnection({ socketPath, user: 'root', password });
    const tables = ['shop.orders', 'shop.kept'];
    expect(await checksums(copy, ...tables)).toEqual(await checksums(connection, ...tables));
    const executed = 'SELECT @@GLOBAL.gtid_executed AS executed';
    expect((await copy.query(executed))[0]).toEqual((await connection.query(executed))[0]);
    copy.destroy();
  });
  connection.destroy();
});

test('a proof rests on the servers that have executed the transactions, also under load', async () => {
  const proving = ['--prove-in', scratch, '--port', String(basePort + 50)];
  const prove = (name: string): Promise<Ended> =>
    runCommand(['backup', join(scratch, name), ...proving, ...admin()]);
  await untilVerified(cluster);
  let isProven = false;
  const load = async (): Promise<void> => {
    while (!isProven) await addRows(10);
  };
  const underLoad = prove('under-load').finally(() => {
    isProven = true;
  });
  const [{ output }] = await Promise.all([underLoad, load()]);
  expect(output).toMatch(/compare it with the primary n\d.*proven restorable/s);

  // The replicas and a restore agree with each other, as when the log is incomplete.
  const primary = await cluster.leader();
  await writeHidden(cluster.node(primary.node), primary, ['INSERT INTO shop.kept VALUES (99)']);
  const againstPrimary = await prove('repeated');
  await mustSucceed(['transfer', ...admin()]);
  const againstFormer = await prove('repeated');
  const former = await cluster.nodeStatus(primary.node);
  await writeHidden(cluster.node(primary.node), former, ['DELETE FROM shop.kept WHERE id = 99']);

  expect(againstPrimary.output).toContain("shop.kept differs from the cluster's");
  expect(againstFormer.output).toContain(`differs from the former primary ${primary.node}`);
  expect([againstPrimary.status, againstFormer.status]).toEqual([1, 1]);
  expect((await prove('repeated')).output).toContain('proven restorable');
});

test('all nodes report a backup by command, also after a restart, until it is forgotten', async () => {
  const target = `${hostname()}:${join(scratch, 'repeated')}`;
  const reporting = async (): Promise<number> =>
    (await cluster.settled()).filter(({ backups }) => backups?.some((one) => one.target === target))
      .length;
  await cluster.stop();
  await cluster.up();
  expect(await reporting()).toBe(3);

  const forget = (name: string): Promise<Ended> =>
    runCommand(['backup', 'forget', name, ...admin()]);
  expect(await forget('other')).toEqual({ status: 1, output: expect.stringContaining(target) });
  expect(await forget(unattended)).toEqual({ status: 1, output: expect.stringContaining('yaml') });
  expect(await forget(target)).toMatchObject({ status: 0 });
  expect(await reporting()).toBe(0);
});

test('all nodes are destroyed: the backup becomes a new cluster, which grows, and is backed up and restored again', async () => {
  const port = ['--port', String(basePort + 50)];
  const succeeds = async (...args: readonly string[]): Promise<string> => {
    const { status, output } = await runCommand(args);
    expect(status, output).toBe(0);
    return output;
  };
  const proving = ['--prove-in', scratch, ...port];
  const proof = await succeeds('backup', manualBackup, '--snapshot', ...proving, ...admin());
  expect(proof).toMatch(/has a snapshot of log index.*copying a snapshot/s);
  expect(proof).toMatch(/proven restorable at log index \d+: 2 tables and \d+ definitions equal/);
  expect(await succeeds('status', ...admin())).toMatch(/last\s+proven\s+restorable/);
  const backup = follow();
  await addRows(20);
  const old = await connect();
  const orders = await checksums(old, 'shop.orders').finally(() => old.destroy());
  await caughtUp();
  const [{ name: note = '' } = {}] = readdirSync(manualBackup, { withFileTypes: true }).filter(
    ({ name }) => /^snapshot.*json$/.test(name),
  );
  expect(readFileSync(join(manualBackup, note), 'utf8')).toContain('"rootPassword":""');
  const { sharedOptions: oldOptions } = await cluster.leader();
  await cluster[Symbol.asyncDispose]();
  await killAndAwait(backup.pid ?? 0);

  const directory = join(scratch, 'new');
  const restored = await succeeds(
    'restore',
    manualBackup,
    '--cluster',
    '--into',
    directory,
    ...port,
  );
  expect(restored).toMatch(/all that was acknowledged until 2.*copying the snapshot/s);
  cluster = await BinraftCluster.start({
    basePort,
    directory,
    isFirstStart: true,
    nodeCount: 5,
    isPatient: true,
  });

  const { raft, sharedOptions } = await cluster.leader();
  expect(sharedOptions).toEqual({
    ...oldOptions,
    default_week_format: '3',
    div_precision_increment: '8',
  });
  expect(restored).toContain('The password of app becomes the one in');
  // Root has a new password, which the node knows.
  await (await connectRoot(cluster.node('n1'))).end();
  expect(raft.membership.incoming.map(({ kind }) => kind)).toEqual(Array(5).fill('voter'));
  const connection = await connect();
  expect(await checksums(connection, 'shop.orders').finally(() => connection.destroy())).toEqual(
    orders,
  );
  expect((await runCommand(['backup', manualBackup, ...admin()])).output).toContain(
    'BACKUP_FOREIGN',
  );

  writeFileSync(join(scratch, 'key'), 'a key of our own\n');
  const second = [join(scratch, 'second'), '--key-file', join(scratch, 'key')];
  await addRows(5);
  await succeeds('backup', ...second, ...admin());
  expect(await succeeds('backup', 'verify', ...second)).toContain('covers the time from about');
  const [{ gtidExecuted = '?' } = {}] = (await cluster.settled()).map(({ mysql }) => mysql);
  const again = await succeeds(
    'restore',
    ...second,
    '--into',
    join(scratch, 'again'),
    '--exit',
    ...port,
    ...admin(),
  );
  expect(again).toContain(`reached: ${gtidExecuted}\n`);
});
