import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { readRunningWriters } from '../../mysql-bridge/server/sessions/running-writers.ts';
import { EventCatalog } from '../../mysql-bridge/server-state/events/event-catalog.ts';
import { CopySession } from '../../node/changes/copy/copy-session.ts';
import { beginSnapshot } from '../../node/changes/copy/snapshot-point.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { sleepWithOddBytes } from '../support/odd-bytes.ts';
import { clock, makeWritable } from './source-support.ts';

// The node's own queries, while a client runs a statement with an emoji and binary values.

const closers = new AsyncDisposableStack();
let mysql: TestMySql;
let own: Connection;
let odd: Connection;

beforeAll(async () => {
  mysql = closers.use(await startTestMySql());
  await makeWritable(mysql);
  [own, odd] = await Promise.all([mysql.connect(), mysql.connect()]);
  await own.query('CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)');
  sleepWithOddBytes(odd, 3600).catch(() => undefined);
  await reachesState(odd, /User sleep/);
});

afterAll(() => closers.disposeAsync());

test('a switchover finds the sessions, and those that hold a lock', async () => {
  const { account, installation, server } = mysql;
  const { version } = installation;
  await using admin = await MySqlAdmin.connect({
    adminPort: server.adminPort,
    account,
    version,
    clock,
  });
  const locker = await mysql.connect();
  await locker.query('LOCK TABLES d.t WRITE');

  const writers = await readRunningWriters(connect(), { timeoutMs: 60_000, ownUser: 'nobody' });
  const ids = await (await admin.readHoldings())?.connectionIds();

  await locker.query('UNLOCK TABLES');
  expect(writers).toMatchObject([{ connectionId: locker.threadId, isKilled: false }]);
  expect(ids).toContain(odd.threadId);
});

test('a new primary enables the events that were created in any character set', async () => {
  const [sets] = await own.query<RowDataPacket[]>(`SELECT CHARACTER_SET_NAME AS name
    FROM information_schema.CHARACTER_SETS WHERE CHARACTER_SET_NAME NOT RLIKE 'ucs2|utf16|utf32'`);
  const settings = [...sets.map(({ name }) => name), 'latin1, collation_connection = utf16_bin'];
  for (const [at, names] of settings.entries())
    await own.query(`SET NAMES ${names};
      CREATE EVENT d.e${at} ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1; SET NAMES utf8mb4`);
  await own.query('CREATE EVENT d.größe ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1');
  const catalog = new EventCatalog(connect());
  const before = await catalog.events();

  for (const event of before) await catalog.setStatus(event, 'ENABLED');

  expect(before.length).toBeGreaterThan(30);
  expect(await catalog.events()).toEqual(
    before.map((event) => ({ ...event, status: 'ENABLED', lastAlteredMs: expect.any(Number) })),
  );
});

test('an initial copy begins while a commit waits for its acknowledgement', async () => {
  const [[row]] = await own.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
  await own.query('SET GLOBAL rpl_semi_sync_source_enabled = ON');
  const writer = await mysql.connect();
  writer.query('INSERT INTO d.t VALUES (1)').catch(() => undefined);
  await reachesState(writer, /semi-sync ACK/);
  const endpoint = { kind: 'tcp', host: '127.0.0.1', port: mysql.server.port } as const;
  using session = await CopySession.open(endpoint, mysql.account, clock);

  expect(String(await beginSnapshot(session, clock))).toBe(row?.['gtids']);
});

function connect(): SqlConnection {
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  const connection = new SqlConnection({ ...mysql.account, endpoint }, clock);
  onTestFinished(() => connection.close());
  return connection;
}

async function reachesState({ threadId }: Connection, state: RegExp): Promise<void> {
  await eventually(async () => {
    const [rows] = await own.query<RowDataPacket[]>('SHOW PROCESSLIST');
    return rows.find((row) => row['Id'] === threadId && state.test(row['State'])) ?? null;
  }, `a session is in the state ${state}`);
}
