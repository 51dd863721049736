import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { mysqldOfSeries } from '../run/other-mysql.ts';
import { allowAdoption, askCluster, untilPrinted, Workplace } from '../support/adopting.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { eventually, lastResortMs, until } from '../support/eventually.ts';
import { runAt } from '../support/followed-source.ts';
import { killAndAwait, whilePaused } from '../support/processes.ts';
import { connectRoot } from '../support/root-connection.ts';
import { mustSucceed, whileRunning } from '../support/run-command.ts';
import { sourcePassword, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';

// A MySQL 8.4 under writes is adopted, moves to three nodes and back, and is restored from their
// backup. For a larger one, set BINRAFT_TEST_ADOPT_MIB=5120, and TMPDIR to a disk.

vi.stubEnv('BINRAFT_MYSQLD', mysqldOfSeries('8.4'));
const mebibytes = Number(process.env['BINRAFT_TEST_ADOPT_MIB'] ?? 16);
const timeoutMs = lastResortMs + 200 * mebibytes;
const basePort = basePortOf('cutover') + 60;
const place = new Workplace();
const acknowledged: number[] = [];
const stop = new AbortController();
let writers: Promise<unknown>;
let lastId = 0;
let source: StockMySql;
let from: string;
let cluster: BinraftCluster;

beforeAll(async () => {
  source = await startSource({
    series: '8.4',
    zone: 'Europe/Berlin',
    options: ['--innodb-redo-log-capacity=256M'],
  });
  from = await allowAdoption(source);
  // Three rows fill a page.
  const fourMebibytes = `INSERT INTO shop.bulk (body) WITH RECURSIVE n (i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 768) SELECT REPEAT(RANDOM_BYTES(1000), 5) FROM n`;
  await runAt(
    source,
    'CREATE DATABASE shop',
    'CREATE DATABASE doomed',
    'CREATE TABLE shop.orders (id INT PRIMARY KEY)',
    'CREATE TABLE shop.bulk (id INT AUTO_INCREMENT PRIMARY KEY, body VARBINARY(5000))',
    'CREATE VIEW shop.total AS SELECT COUNT(*) AS n FROM shop.orders',
    "CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS '2035-07-01 03:00:00' DO DO 0",
    `CREATE USER clerk IDENTIFIED BY '${sourcePassword}', leaver IDENTIFIED BY '${sourcePassword}'`,
    'GRANT ALL ON shop.* TO clerk',
    'SET sql_log_bin = 0',
    ...Array.from({ length: mebibytes / 4 }, () => fourMebibytes),
  );
  writers = Promise.all([write(source.port), write(source.port)]);
});

afterAll(async () => {
  stop.abort();
  await source?.[Symbol.asyncDispose]();
  await cluster?.[Symbol.asyncDispose]();
  place[Symbol.dispose]();
});

/** An application that goes on whatever fails, and so writes to whichever side accepts it. */
async function write(port: number): Promise<void> {
  const pool = createPool({ host: '127.0.0.1', port, user: 'clerk', password: sourcePassword });
  while (!stop.signal.aborted) {
    lastId += 1;
    const id = lastId;
    const isDone = await pool.query(`INSERT INTO shop.orders VALUES (${id})`).catch(() => null);
    if (isDone) acknowledged.push(id);
    await delay(isDone ? 20 : 500);
  }
  await pool.end();
}

async function moreWrites(): Promise<void> {
  const wanted = acknowledged.length + 20;
  await until(() => acknowledged.length >= wanted, 'more writes are acknowledged');
}

async function allNodesServe(): Promise<void> {
  const haveRoles = async (): Promise<true | null> => {
    const statuses = await Promise.all(cluster.nodes.map(({ id }) => cluster.nodeStatus(id)));
    const roles = statuses.map(({ mysql }) => mysql.role).sort();
    return roles.join() === 'primary,replica,replica' || null;
  };
  await eventually(haveRoles, 'the primary has two replicas', timeoutMs);
}

async function lostWrites(
  ask: (sql: string) => Promise<RowDataPacket[]>,
  wanted = [...acknowledged],
) {
  const found = new Set((await ask('TABLE shop.orders')).map(({ id }) => id));
  return wanted.filter((id) => !found.has(id));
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
});

test('two more nodes get the data', async () => {
  const directory = place.path('cluster');
  cluster = await BinraftCluster.start({
    basePort,
    directory,
    isPatient: true,
    isFirstStart: true,
  });
  await allNodesServe();
  for (const node of cluster.nodes) {
    const root = await connectRoot(node);
    const [rows] = await root
      .query('SELECT n > 0 AS has FROM shop.total')
      .finally(() => root.destroy());
    expect(rows).toEqual([{ has: 1 }]);
  }
});

test('following brings all that has changed since the copy, and the cutover loses no write', async () => {
  await runAt(source, 'DROP DATABASE doomed', 'CREATE DATABASE later', 'DROP USER leaver');
  const following = place.start(asking('import', from, '--follow', '--until-cutover'));
  await untilPrinted(following, /Compared|Differences/, timeoutMs);
  expect(following.output).toContain('the checksums of 2 of 2 tables equal');
  await expect(askCluster(cluster, 'DO 0', 'clerk')).rejects.toThrow(/locked/);
  writers = Promise.all([writers, ...cluster.nodes.map((node) => write(node.readWritePort))]);

  const output = await place.run(asking('cutover', '--reuse-comparison', '--timeout', '120'));

  expect(output).toMatch(/^ {2}leaver@%: created, changed or dropped/m);
  expect(await following.ended, following.output).toBe(0);
  await moreWrites();
  expect(await lostWrites((sql) => askCluster(cluster, sql))).toEqual([]);
  await expect(askCluster(cluster, 'DO 0', 'leaver')).rejects.toThrow(/locked/);
  expect(await askCluster(cluster, 'SHOW EVENTS FROM shop')).toMatchObject([
    {
      Status: 'ENABLED',
      Starts: '2035-07-01 03:00:00',
      'Time zone': expect.stringMatching(/^Europe/),
    },
  ]);
});

test('no write is lost when the leader is killed', async () => {
  await killAndAwait((await cluster.leader()).pid);
  await moreWrites();
  await allNodesServe();
  expect(await lostWrites((sql) => askCluster(cluster, sql))).toEqual([]);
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
  await moreWrites();
  await allNodesServe();
});

test('a backup restores the adopted rows and the later ones', async () => {
  const before = [...acknowledged];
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
    expect(await lostWrites(ask, before)).toEqual([]);
    const checksum = 'CHECKSUM TABLE shop.bulk';
    const [restored, original] = await Promise.all([ask(checksum), runAt(source, checksum)]);
    expect(String(restored[0]?.['Checksum'])).toBe(String(original[0]?.['Checksum']));
    root.destroy();
  });
});

test('after the way back, the source has every acknowledged write and its own settings', async () => {
  await place.run(asking('cutover', '--back', '--timeout', '120'));
  await moreWrites();
  stop.abort();
  await writers;
  expect(await lostWrites((sql) => runAt(source, sql))).toEqual([]);
  expect(await runAt(source, 'SELECT @@replica_net_timeout AS seconds')).toEqual([{ seconds: 60 }]);
  expect(await runAt(source, 'TABLE performance_schema.persisted_variables')).toEqual([]);
});
