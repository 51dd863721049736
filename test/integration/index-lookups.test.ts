import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { zoneOfEntries } from '../../mysql-bridge/replication/replay/settings/index-lookups.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';

// The search for a functional index's time zone takes many statements, while clients write.

const writtenIn = '+09:00';
const question = {
  table: { schema: 'd', name: 't' },
  conditions: ['`id` = 1'],
  indexes: [{ name: '`k`', parts: ['(`seen` + INTERVAL 1 DAY)'] }],
};
let mysql: TestMySql;
let writer: Connection;
let connection: SqlConnection;

const ask = (sql: string) => connection.query(sql, { timeoutMs: 60_000 });

beforeAll(async () => {
  mysql = await startTestMySql();
  writer = await mysql.connect();
  await writer.query('SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL read_only = OFF');
  await writer.query(`SET time_zone = '${writtenIn}', lock_wait_timeout = 5; CREATE DATABASE d;
    CREATE TABLE d.t (id INT PRIMARY KEY, seen TIMESTAMP, UNIQUE k ((seen + INTERVAL 1 DAY)))`);
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  connection = new SqlConnection({ ...mysql.account, endpoint }, new SystemClock());
});

// TRUNCATE also fails if a search has left its transaction open.
beforeEach(async () => {
  await writer.query("TRUNCATE d.t; INSERT INTO d.t VALUES (1, '2026-03-01 01:00')");
});

afterAll(async () => {
  connection.close();
  await mysql[Symbol.asyncDispose]();
});

test.for([
  ['after its values are read', [writtenIn, '+00:00'], / INTO /],
  ['after a wrong zone is ruled out', ['+00:00', '+01:00', writtenIn], /NOT EXISTS/],
] as const)('a row that is deleted %s still gives its own zone', async ([, zones, moment]) => {
  const askBesideWriter = async (sql: string) => {
    const rows = await ask(sql);
    if (moment.test(sql)) await writer.query('DELETE FROM d.t');
    return rows;
  };

  expect(await zoneOfEntries(askBesideWriter, { ...question, zones })).toBe(writtenIn);
});

test('a search that fails does not block a later change of the table', async () => {
  const indexes = [...question.indexes, { name: '`gone`', parts: ['`id`'] }];

  await expect(zoneOfEntries(ask, { ...question, indexes, zones: [writtenIn] })).rejects.toThrow(
    'gone',
  );

  await expect(writer.query("ALTER TABLE d.t COMMENT 'changed'")).resolves.toBeDefined();
});
