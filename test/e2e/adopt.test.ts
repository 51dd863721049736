import { readFileSync, rmSync } from 'node:fs';
import type { RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { grantTables } from '../../mysql-bridge/formats/sql/grant-tables.ts';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import {
  allNodesServe,
  allowAdoption,
  askCluster,
  untilPrinted,
  Workplace,
} from '../support/adopting.ts';
import { agedTables, startAgedServer } from '../support/aged-server.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, lastResortMs } from '../support/eventually.ts';
import { runAt } from '../support/followed-source.ts';
import { writeHidden } from '../support/hidden-write.ts';
import { OrderWriters } from '../support/order-writers.ts';
import { killAndAwait, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, runCommand, whileRunning } from '../support/run-command.ts';
import { sourcePassword, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';

// An old server under writes is adopted by CLONE, and moves to three nodes and back. Every reader
// of InnoDB's files gets its data. For a larger one, set BINRAFT_TEST_ADOPT_MIB=5120, and TMPDIR to
// a disk.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const mebibytes = Number(process.env['BINRAFT_TEST_ADOPT_MIB'] ?? 16);
const timeoutMs = lastResortMs + 200 * mebibytes;
const basePort = basePortOf('cutover') + 60;
const place = new Workplace();
const writers = new OrderWriters();
let source: StockMySql;
let from: string;
let adoptOutput: string;
let cluster: BinraftCluster;

beforeAll(async () => {
  source = await startAgedServer({ options: ['--innodb-redo-log-capacity=256M'] });
  from = await allowAdoption(source);
  // Three rows fill a page.
  const fourMebibytes = `INSERT INTO shop.bulk (body) WITH RECURSIVE n (i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 768) SELECT REPEAT(RANDOM_BYTES(1000), 5) FROM n`;
  await runAt(
    source,
    'CREATE DATABASE doomed',
    'CREATE TABLE shop.bulk (id INT AUTO_INCREMENT PRIMARY KEY, body VARBINARY(5000))',
    'SET GLOBAL group_concat_max_len = 4096',
    'SET sql_log_bin = 0',
    ...Array.from({ length: mebibytes / 4 }, () => fourMebibytes),
  );
  writers.start(source.port, source.port);
});

afterAll(async () => {
  void writers.stop();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  place[Symbol.dispose]();
});

function changes(note: string): readonly string[] {
  return agedTables.flatMap((table) => [
    `INSERT INTO shop.${table} (note) VALUES ('${note}')`,
    `UPDATE shop.${table} SET note = '${note}' WHERE id = 1`,
    `DELETE FROM shop.${table} WHERE id > 2 ORDER BY id LIMIT 1`,
  ]);
}

function asking(...args: readonly string[]): readonly string[] {
  return [...args, '--admin', `127.0.0.1:${cluster.node('n1').adminPort}`];
}

async function plainCloneMs(): Promise<number> {
  await using recipient = await startSource({ series: '8.4' });
  await allowAdoption(recipient);
  const beganMs = performance.now();
  await runAt(
    recipient,
    `SET GLOBAL clone_valid_donor_list = '127.0.0.1:${source.port}'`,
    `CLONE INSTANCE FROM mover@'127.0.0.1':${source.port} IDENTIFIED BY '${sourcePassword}' DATA DIRECTORY = '${place.path('plain')}'`,
  );
  return performance.now() - beganMs;
}

test('a server under writes is adopted in little memory', async () => {
  const cloneMs = await plainCloneMs();
  rmSync(place.path('plain'), { recursive: true });
  const beganMs = performance.now();
  const adopt = place.start(['adopt', from, '--into', place.path('cluster')]);
  let peakMiB = 0;
  using _watch = setInterval(() => {
    if (adopt.child.exitCode !== null) return;
    const [, kibibytes = 0] =
      /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${adopt.child.pid}/status`, 'utf8')) ?? [];
    peakMiB = Math.max(peakMiB, Number(kibibytes) / 1024);
  }, 100);

  expect(await adopt.ended, adopt.output).toBe(0);

  const figures = { cloneMs, adoptMs: performance.now() - beganMs, peakMiB };
  if ('BINRAFT_TEST_ADOPT_MIB' in process.env)
    process.stdout.write(`${adopt.output}${JSON.stringify(figures)}\n`);
  expect(peakMiB).toBeLessThan(512);
  expect(adopt.output).toMatch(/privileges of ghost@%, .*''@%.*lost@%: left out/);
  adoptOutput = adopt.output;
});

test('two more nodes get the data', async () => {
  const directory = place.path('cluster');
  cluster = await BinraftCluster.start({
    basePort,
    directory,
    isPatient: true,
    isFirstStart: true,
  });
  await allNodesServe(cluster, timeoutMs);
  for (const node of cluster.nodes) {
    const root = await connectRoot(node);
    const [rows] = await root
      .query('SELECT n > 0 AS has FROM shop.total')
      .finally(() => root.destroy());
    expect(rows).toEqual([{ has: 1 }]);
  }
});

test("the cluster has the source's settings that change results", async () => {
  expect(adoptOutput).toMatch(/Takes: +time_zone=SYSTEM\n +group_concat_max_len=4096\n/);
  expect(await place.run(asking('import', from, '--follow', '--check'))).not.toContain('Settings:');
  expect(
    await askCluster(
      cluster,
      'SELECT FROM_UNIXTIME(1782900000) AS at, @@group_concat_max_len AS n',
    ),
  ).toEqual([{ at: '2026-07-01 12:00:00', n: 4096 }]);
});

test('a new account with the name of a deleted one has no privileges', async () => {
  await askCluster(cluster, `CREATE USER ghost IDENTIFIED BY '${sourcePassword}'`);
  expect((await askCluster(cluster, 'SHOW GRANTS', 'ghost')).flatMap(Object.values)).toEqual([
    'GRANT USAGE ON *.* TO `ghost`@`%`',
  ]);
  await askCluster(cluster, 'DROP USER ghost');
  for (const [table, owner] of grantTables) {
    const orphans = `${owner} NOT IN (SELECT CONCAT(User, '@', Host) FROM mysql.user)`;
    expect(await askCluster(cluster, `SELECT * FROM mysql.${table} WHERE ${orphans}`)).toEqual([]);
  }
});

test('following brings all that has changed since the copy, and the cutover loses no write', async () => {
  await runAt(source, 'DROP DATABASE doomed', 'CREATE DATABASE later', 'DROP USER leaver');
  await runAt(source, ...changes('followed'));
  const following = place.start(asking('import', from, '--follow', '--until-cutover'));
  await untilPrinted(following, /Compared|Differences/, timeoutMs);
  expect(following.output).toContain('the checksums of 12 of 12 tables equal');
  await expect(askCluster(cluster, 'DO 0', 'clerk')).rejects.toThrow(/locked/);
  writers.start(...cluster.nodes.map((node) => node.readWritePort));

  const output = await place.run(asking('cutover', '--reuse-comparison', '--timeout', '120'));

  expect(output).toMatch(/^ {2}leaver@%: dropped at the source/m);
  expect(await following.ended, following.output).toBe(0);
  await writers.more();
  expect(await writers.lost((sql) => askCluster(cluster, sql))).toEqual([]);
  expect(await askCluster(cluster, "SELECT 1 FROM mysql.user WHERE User = 'leaver'")).toEqual([]);
  expect(await askCluster(cluster, "SHOW EVENTS FROM shop LIKE 'nightly'")).toMatchObject([
    {
      Status: 'ENABLED',
      Starts: '2035-07-01 03:00:00',
      'Time zone': expect.stringMatching(/^Europe/),
    },
  ]);
});

test('the old tables take writes, are equal on all nodes, and go into a snapshot', async () => {
  for (const sql of changes('moved')) await askCluster(cluster, sql);
  expect(await mustSucceed(asking('check'), { timeoutMs })).toMatch(/^EQUAL/m);
  await mustSucceed(asking('snapshot'), { timeoutMs });
});

test('a replica that differs in old tables is repaired, by rows and by a new copy', async () => {
  // A trigger rules out a repair of single rows.
  for (const table of ['in_system', 'redundant']) {
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    const replica = statuses.find(({ mysql }) => mysql.role === 'replica');
    if (replica === undefined) throw new Error('the cluster has no replica');
    const wrong = `UPDATE shop.${table} SET note = 'wrong' WHERE id = 2`;
    await writeHidden(cluster.node(replica.node), replica, [wrong]);
    const check = () => runCommand(asking('check', `shop.${table}`), { timeoutMs });
    expect((await check()).output).toContain('NOT EQUAL');
    await eventually(async () => (await check()).status === 0 || null, 'the repair', timeoutMs);
    await allNodesServe(cluster, timeoutMs);
  }
});

test('no write is lost when the leader is killed', async () => {
  await killAndAwait((await cluster.leader()).pid);
  await writers.more();
  await allNodesServe(cluster, timeoutMs);
  expect(await writers.lost((sql) => askCluster(cluster, sql))).toEqual([]);
});

test('the way back leaves a silent node before one default timeout of MySQL has passed', async () => {
  const connectedPort = async (): Promise<number | null> => {
    const [channel] = await runAt(source, 'SHOW REPLICA STATUS');
    return channel?.['Replica_IO_Running'] === 'Yes' ? channel['Source_Port'] : null;
  };
  const port = await eventually(connectedPort, 'the channel is connected');
  const { id = '' } = cluster.nodes.find(({ binlogPort }) => binlogPort === port) ?? {};
  await whilePaused((await cluster.nodeStatus(id)).pid, async () => {
    const beganMs = performance.now();
    await eventually(
      async () => ((await connectedPort()) ?? port) !== port || null,
      'the channel has moved',
    );
    expect(performance.now() - beganMs).toBeLessThan(60_000);
  });
  await writers.more();
  await allNodesServe(cluster, timeoutMs);
});

test('a backup restores the adopted rows and the later ones', async () => {
  const before = [...writers.acknowledged];
  await mustSucceed(asking('backup', place.path('backup')), { timeoutMs });
  const restore = [
    'restore',
    place.path('backup'),
    '--into',
    place.path('restored/mysql'),
    '--port',
    String(basePort + 401),
  ];
  await mustSucceed([...restore, '--exit'], { timeoutMs });
  await whileRunning(restore, /Ctrl-C/, async () => {
    const root = await connectRoot({ directory: place.path('restored') });
    const ask = async (sql: string) => (await root.query<RowDataPacket[]>(sql))[0];
    expect(await writers.lost(ask, before)).toEqual([]);
    const checksum = `CHECKSUM TABLE ${['bulk', ...agedTables].map((name) => `shop.${name}`)}`;
    const [restored, original] = await Promise.all([ask(checksum), runAt(source, checksum)]);
    const sums = (rows: RowDataPacket[]) => rows.map((row) => `${row['Table']} ${row['Checksum']}`);
    expect(sums(restored)).toEqual(sums(original));
    root.destroy();
  });
});

test('after the way back, the source has every acknowledged write and its own settings', async () => {
  await place.run(asking('cutover', '--back', '--timeout', '120'));
  await writers.more();
  await writers.stop();
  expect(await writers.lost((sql) => runAt(source, sql))).toEqual([]);
  expect(await runAt(source, 'SELECT @@replica_net_timeout AS seconds')).toEqual([{ seconds: 60 }]);
  expect(await runAt(source, 'TABLE performance_schema.persisted_variables')).toEqual([]);
});
