import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { inspectServer } from '../../mysql-bridge/storage/space/server-inspection.ts';
import { SpaceGuard } from '../../mysql-bridge/storage/space/space-guard.ts';
import { until } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { SmallDisk } from '../support/small-disk.ts';
import { greedyData, greedyStatements } from '../support/space-hogs.ts';

// One server whose `tmpdir` is a small disk, which also stands in for the disk of the Raft log.

const directory = mkdtempSync(join(tmpdir(), 'binraft-tmpdir-'));
const ended = new Map<number, string>();
const clock = new SystemClock();
const endedEarlier = new Set<number>();
let level = 'ample';
let disk: SmallDisk;
let mysql: TestMySql;
let guard: SpaceGuard;

function adminConnection(): SqlConnection {
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  return new SqlConnection({ ...mysql.account, endpoint }, clock);
}

beforeAll(async () => {
  disk = await SmallDisk.mount(directory, 400);
  const small = disk.reach(directory);
  mysql = await startTestMySql({ tuning: { extraOptions: { tmpdir: small } } });
  const session = await mysql.connect();
  await session.query('SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_enabled = OFF');
  for (const sql of greedyData) await session.query(sql);
  await session.query('SET sql_log_bin = 0');
  await session.query(`INSERT INTO shop.notes (text)
    SELECT LEFT(a.text, 750) FROM shop.items a, shop.items b LIMIT 100000`);
  disk.fill(100);
  guard = new SpaceGuard({
    server: mysql.server,
    logDirectory: small,
    temporaryDirectories: [small],
    connection: adminConnection(),
    ownUser: 'nobody',
    announce: (connectionId, ends) => {
      if (!endedEarlier.has(connectionId)) ended.set(connectionId, ends);
      return Promise.resolve();
    },
    onLevel: (next) => {
      level = next;
    },
    clock,
    logger: silentLogger,
  });
});

// The guard names a victim until MySQL has closed its files, which can be during the next test.
afterEach(() => {
  for (const connectionId of ended.keys()) endedEarlier.add(connectionId);
  ended.clear();
});

afterAll(async () => {
  guard?.close();
  await mysql?.[Symbol.asyncDispose]();
  disk?.[Symbol.dispose]();
  rmSync(directory, { recursive: true, force: true });
});

test.each([
  ['a sort', greedyStatements.sort],
  ['the build of an index', 'ALTER TABLE shop.notes ADD INDEX (text(750))'],
])('%s that would fill tmpdir is ended, and an older statement is not', async (_, sql) => {
  const [greedy, older] = [await mysql.connect(), await mysql.connect()];
  await greedy.query('DO GET_LOCK(CONNECTION_ID(), 0)');
  const waiting = older.query(`SELECT GET_LOCK(${greedy.threadId}, 600) AS got`);

  await expect(greedy.query(sql)).rejects.toThrow('interrupted');

  await greedy.query('DO RELEASE_ALL_LOCKS()');
  expect((await waiting)[0]).toEqual([{ got: 1 }]);
  expect([...ended]).toEqual([[greedy.threadId, 'statement']]);
});

test('a binlog cache that a commit empties during an inspection is not taken for a sort file', async () => {
  const session = await mysql.connect();
  const server = { pid: mysql.server.pid ?? 0, connection: adminConnection(), ownUser: 'nobody' };
  onTestFinished(() => server.connection.close());
  const kinds = new Set<string>();
  let commitsLeft = 100;

  async function commit(): Promise<void> {
    for (; commitsLeft > 0; commitsLeft -= 1)
      await session.query(`UPDATE shop.items SET n = ${commitsLeft} LIMIT 150`);
  }
  async function inspect(): Promise<void> {
    while (commitsLeft > 0)
      for (const { kind } of (await inspectServer(server)).files) kinds.add(kind);
  }
  await Promise.all([commit(), inspect()]);

  expect(kinds).toContain('binlog-cache');
  expect(kinds).not.toContain('work');
});

test('a transaction whose commit would fill the disk loses its session, even if it goes idle', async () => {
  const session = await mysql.connect();
  let isClosed = false;
  session.on('error', () => {
    isClosed = true;
  });

  await session.query('BEGIN');
  while (ended.size === 0)
    await session.query('UPDATE shop.items SET n = RAND() * 1e9 LIMIT 100').catch(() => undefined);

  await until(() => isClosed, 'the session is closed');
  expect([...ended]).toEqual([[session.threadId, 'session']]);
});

test('a transaction with a binlog cache on disk stays when another process fills the disk', async () => {
  const session = await mysql.connect();
  await session.query('BEGIN');
  await session.query('UPDATE shop.items SET n = -1');

  disk.fill(2);
  await until(() => level === 'full', 'the disk counts as full');

  await session.query('COMMIT');
  expect([...ended]).toEqual([]);
});

test('the temporary tables of a killed server are deleted at once', async () => {
  const path = join(mysql.server.dataDirectory, '#innodb_temp/temp_1.ibt');
  expect(existsSync(path)).toBe(true);

  await mysql.server.kill();

  expect(existsSync(path)).toBe(false);
});

test.each(['tmp', '/tmp:/no/such/directory'])('tmpdir = %s is refused', async (path) => {
  await expect(
    startTestMySql({ tuning: { extraOptions: { tmpdir: path } } }),
  ).rejects.toMatchObject({ code: 'MYSQL_SETTING_UNSAFE' });
});
