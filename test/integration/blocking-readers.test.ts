import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ReaderHolds } from '../../mysql-bridge/replication/role/core/reader-holds.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { sleepWithOddBytes } from '../support/odd-bytes.ts';
import { clock, makeWritable } from './source-support.ts';

// On a real replica, a report blocks the applier, and other readers queue behind the applier.
// Another session runs a statement with an emoji and binary values all the time.

const report = 'BEGIN; SELECT * FROM t';
const read = 'SELECT * FROM t WHERE id = 1';
const alter = 'ALTER TABLE t ADD b INT';
const update = 'UPDATE t SET n = 2';
const slow = 'SELECT SLEEP(600) FROM t';
const cases: readonly {
  holder: string;
  change: string;
  waiter: string;
  bystanders?: readonly string[];
}[] = [
  { holder: report, change: alter, waiter: read },
  { holder: slow, change: 'TRUNCATE t', waiter: 'LOCK TABLES t READ' },
  { holder: report, change: `${alter}, ALGORITHM = COPY`, waiter: 'HANDLER t OPEN' },
  { holder: report, change: 'RENAME TABLE a TO x, t TO a, x TO t', waiter: 'SELECT * FROM a' },
  { holder: 'BEGIN; SELECT f()', change: "ALTER FUNCTION f COMMENT 'new'", waiter: 'SELECT f()' },
  {
    holder: 'LOCK TABLES t READ',
    change: update,
    waiter: 'LOCK TABLES t READ',
    bystanders: [report],
  },
  {
    holder: `${report} FOR SHARE`,
    change: update,
    waiter: `${read} FOR SHARE`,
    bystanders: [report],
  },
  { holder: slow, change: update, waiter: read, bystanders: [report, 'FLUSH LOCAL TABLES t'] },
  { holder: slow, change: 'FLUSH TABLES', waiter: read, bystanders: [report] },
];

describe.each([false, true])('with mysql.statistics: %s', (performanceSchema) => {
  const closers = new AsyncDisposableStack();
  let replica: TestMySql;
  let admin: MySqlAdmin;
  let writer: Connection;
  let observer: Connection;

  beforeAll(async () => {
    const source = closers.use(await startTestMySql());
    replica = closers.use(await startTestMySql({ serverId: 2, tuning: { performanceSchema } }));
    const { account, installation, server } = replica;
    const { version } = installation;
    admin = closers.use(
      await MySqlAdmin.connect({ adminPort: server.adminPort, account, version, clock }),
    );
    await makeWritable(source);
    [writer, observer] = await Promise.all([source.connect(), replica.connect()]);
    await writer.query(
      'CREATE USER app; GRANT SELECT, EXECUTE, LOCK TABLES, RELOAD, REPLICATION SLAVE ON *.* TO app',
    );
    const address = { ...account, host: '127.0.0.1', port: source.server.port };
    // A replica without TLS needs the password in the source's cache.
    (await createConnection(address)).destroy();
    await admin.follow(address);
    sleepWithOddBytes(await replica.connect(), 3600).catch(() => undefined);
  });
  afterAll(() => closers.disposeAsync());

  async function caughtUp(): Promise<void> {
    const [[row]] = await writer.query<RowDataPacket[]>('SELECT @@gtid_executed AS gtids');
    expect(await admin.waitForExecuted(row?.['gtids'], 60_000)).toBe(true);
  }

  async function waits(isMeant: (row: RowDataPacket) => boolean): Promise<true | null> {
    const [[sessions = [], forRows = []]] = await observer.query<RowDataPacket[][]>(`
      SHOW PROCESSLIST;
      SELECT PROCESSLIST_ID AS id FROM performance_schema.threads
      JOIN performance_schema.data_lock_waits ON REQUESTING_THREAD_ID = THREAD_ID`);
    const isWaiting = ({ Id, State, Time }: RowDataPacket): boolean =>
      /metadata lock|table flush/.test(State) ||
      (State === 'User sleep' && Time > 0) ||
      forRows.some(({ id }) => id === Id);
    return sessions.filter(isMeant).some(isWaiting) || null;
  }

  /** Resolves when the statement has ended, or waits. */
  async function begin(sql: string) {
    const { socketPath } = replica.server;
    const session = await createConnection({
      socketPath,
      user: 'app',
      database: 'd',
      multipleStatements: true,
    });
    const connectionId = session.threadId;
    session.on('error', () => undefined);
    onTestFinished(() => admin.killConnections([connectionId]));
    let hasEnded = false;
    const outcome = session
      .query(sql)
      .then(() => 'answered', String)
      .finally(() => {
        hasEnded = true;
      });
    await eventually(async () => hasEnded || (await waits(({ Id }) => Id === connectionId)), sql);
    return { connectionId, outcome };
  }

  test.for(cases)(
    'only $holder is ended when it blocks $change and $waiter waits',
    async ({ holder, change, waiter, bystanders = [] }) => {
      await writer.query(`DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d;
      CREATE TABLE t (id INT PRIMARY KEY, n INT); CREATE TABLE a LIKE t; INSERT INTO t VALUES (1, 1);
      CREATE DEFINER = app FUNCTION f() RETURNS INT NO SQL RETURN 1`);
      await caughtUp();
      const { connectionId } = await begin(holder);
      for (const sql of bystanders) await begin(sql);
      const holds = new ReaderHolds();
      const overdueAt = async (nowMs: number) =>
        holds.observe(await admin.blockingSessions(), { nowMs, holdMs: null });

      await writer.query(change);
      await eventually(() => waits(({ User }) => User === 'system user'), 'the applier waits');
      expect([await overdueAt(0), await overdueAt(3000)]).toEqual([[], []]);
      const { outcome } = await begin(waiter);

      await overdueAt(3000);
      expect(await overdueAt(5000)).toMatchObject([{ connectionId }]);
      expect(await overdueAt(60_000)).toMatchObject([{ connectionId }]);
      await admin.killConnections([connectionId]);
      expect(await outcome).toBe('answered');
      await caughtUp();
    },
  );
});
