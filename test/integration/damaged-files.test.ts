import { mkdir, open, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { checkTablePages } from '../../mysql-bridge/consistency/compare/table-pages.ts';
import { MySqlExaminer } from '../../mysql-bridge/consistency/examine/mysql-examiner.ts';
import {
  blamesHost,
  crashReportOf,
} from '../../mysql-bridge/consistency/repair/core/server-exit.ts';
import type { TableReader } from '../../mysql-bridge/consistency/repair/server-examiner.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import type { SqlRow } from '../../mysql-bridge/server/connection/sql-session.ts';
import type { MySqlExit } from '../../mysql-bridge/server/mysql-server.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { kill } from '../support/processes.ts';

// Goal: the examination of a real server tells damaged files from everything else.
// Method: one server gets a table for each kind of damage.

const clock = new SystemClock();
/** A leaf page that is not the first of its index, and a page in the middle of a long value. */
const zeroedPages = { leaf: 7, long_value: 7 };
let mysql: TestMySql;
let examiner: MySqlExaminer;

beforeAll(async () => {
  mysql = await startTestMySql();
  const { server, installation, account } = mysql;
  const root = await mysql.connect();
  await root.query(`SET GLOBAL super_read_only = OFF, innodb_buffer_pool_dump_at_shutdown = OFF;
    SET sql_log_bin = 0; CREATE DATABASE shop; USE shop;
    CREATE TABLE leaf (id INT PRIMARY KEY, body LONGBLOB) STATS_AUTO_RECALC = 0;
    INSERT INTO leaf SELECT ID, REPEAT('a', 400) FROM information_schema.COLLATIONS ORDER BY ID;
    CREATE TABLE long_value LIKE leaf; INSERT INTO long_value VALUES (1, REPEAT('a', 90000));
    CREATE TABLE lost LIKE leaf; CREATE TABLE emptied LIKE leaf;
    CREATE TABLE parted (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2;
    CREATE TABLE discarded LIKE leaf; ALTER TABLE discarded DISCARD TABLESPACE;
    CREATE TABLE intact (\`a.?\` INT, t TEXT, v INT AS (1), KEY ((\`a.?\` + 1)), FULLTEXT (t))`);
  root.destroy();
  await server.stop({ deadlineMs: 60_000 });
  for (const name of ['lost', 'parted#p#p1']) await rm(fileOf(name));
  await truncate(fileOf('emptied'));
  for (const [name, page] of Object.entries(zeroedPages)) {
    await using file = await open(fileOf(name), 'r+');
    await file.write(Buffer.alloc(16_384), 0, 16_384, page * 16_384);
  }
  // InnoDB would restore the pages from its doublewrite buffer.
  for (const number of [0, 1]) await rm(join(server.dataDirectory, `#ib_16384_${number}.dblwr`));
  const endpoint = { kind: 'port', port: server.adminPort } as const;
  const connect = () => new SqlConnection({ ...account, endpoint }, clock);
  const { errorLogPath } = server;
  examiner = new MySqlExaminer({
    server,
    installation,
    errorLogPath,
    connect,
    clock,
    extraOptions: {},
  });
});

afterAll(async () => {
  await mysql?.[Symbol.asyncDispose]();
});

test('a table that lacks a file is damaged, and one that is discarded or dropped is not', async () => {
  const reader = await openReader();

  expect(await examiner.hasComplained()).toBe(true);
  for (const name of ['lost', 'parted'])
    expect(await reader.read(tableOf(name), 'open')).toContain('Tablespace is missing');
  for (const name of ['intact', 'discarded', 'dropped'])
    expect(await reader.read(tableOf(name), 'trees')).toBeNull();
});

test('a wrong checksum is found in any partition before MySQL reads the page', async () => {
  await openReader();
  const root = await mysql.connect();
  onTestFinished(() => root.destroy());
  await root.query(`SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; USE shop;
    CREATE TABLE \`ä-b\` (id INT PRIMARY KEY, body LONGBLOB) PARTITION BY HASH (id) PARTITIONS 2;
    INSERT INTO \`ä-b\` VALUES (0, REPEAT('a', 35000000)), (2, REPEAT('b', 35000000));
    FLUSH LOCAL TABLES \`ä-b\` FOR EXPORT; UNLOCK TABLES`);
  const ask = async (sql: string) => (await root.query(sql))[0] as SqlRow[];
  const check = (file: number, page: number) =>
    checkTablePages(ask, { table: tableOf('ä-b'), from: { file, page } }, clock);
  const intact = [await check(0, 0), await check(0, 4096), await check(1, 0)];
  await using partition = await open(fileOf('@0k@002db#p#p1'), 'r+');

  await partition.write('x', 4 * 16_384 + 5000);

  expect(intact).toEqual([{ next: { file: 0, page: 4096 } }, { next: { file: 1, page: 0 } }, {}]);
  expect(await check(1, 0)).toEqual({ damage: 'page 4 of shop/@0k@002db#p#p1.ibd is damaged' });
  await root.query('DROP TABLE `ä-b`');
});

test('an empty file is found without a read, which might never end', async () => {
  const reader = await openReader();

  expect(await reader.read(tableOf('emptied'), 'rows')).toContain('emptied.ibd is empty');
});

test.for(['leaf', 'long_value'])('the crash on the table %s names the reader', async (name) => {
  const reader = await openReader();
  const exit = nextExit(mysql);

  await expect(reader.read(tableOf(name), 'rows')).rejects.toThrow();

  expect(crashReportOf(await exit, { wasWritable: false })?.connection).toBe(reader.connection);
  expect((await exit).lastErrors.filter(blamesHost)).toEqual([]);
});

test('a signal from outside is not blamed on the work of the server', async () => {
  await openReader();
  const exit = nextExit(mysql);

  kill(mysql.server.pid ?? expect.unreachable(), 'SIGABRT');

  expect(crashReportOf(await exit, { wasWritable: false })?.isOwnWork).toBe(false);
});

test('an undo or redo log that is lost after a crash is noticed', async () => {
  await openReader();
  await mysql.server.kill();

  expect(await examiner.lostLog()).toBeNull();
  await rm(join(mysql.server.dataDirectory, 'undo_002'));
  expect(await examiner.lostLog()).toBe('undo_002');
  await rm(join(mysql.server.dataDirectory, '#innodb_redo'), { recursive: true });
  await mkdir(join(mysql.server.dataDirectory, '#innodb_redo'));
  expect(await examiner.lostLog()).toBe('its redo log');
});

async function openReader(): Promise<TableReader> {
  if (mysql.server.state === 'stopped') await mysql.server.start();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  return await examiner.openReader(stop.signal);
}

function nextExit({ server }: TestMySql): Promise<MySqlExit> {
  return new Promise((resolve) => server.onExit(resolve));
}

function tableOf(name: string) {
  return { schema: 'shop', name, createdAt: '' };
}

function fileOf(table: string): string {
  return join(mysql.server.dataDirectory, 'shop', `${table}.ibd`);
}
