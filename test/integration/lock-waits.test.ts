import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { LockWait } from '../../mysql-bridge/formats/protocol/holdings.ts';
import { MySqlAdmin } from '../../mysql-bridge/server/control/mysql-admin.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';
import { clock, makeWritable } from './source-support.ts';

const stack = new AsyncDisposableStack();
let mysql: TestMySql;
let admin: MySqlAdmin;
let root: Connection;

beforeAll(async () => {
  mysql = stack.use(await startTestMySql());
  const { account, installation, server } = mysql;
  const { version } = installation;
  admin = stack.use(
    await MySqlAdmin.connect({ adminPort: server.adminPort, account, version, clock }),
  );
  await makeWritable(mysql);
  root = await mysql.connect();
  await root.query(`CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, n INT, KEY (n));
    INSERT INTO d.t VALUES (1, 0)`);
});

afterAll(() => stack.disposeAsync());

/** Sessions that are killed at the end of a test, whatever they wait for. */
class Sessions implements AsyncDisposable {
  readonly #all: Connection[] = [];

  async holding(sql: string): Promise<number> {
    const session = await this.#open();
    await session.query(sql);
    return session.threadId;
  }

  async waiting(sql: string): Promise<number> {
    const session = await this.#open();
    session.query(sql).catch(() => undefined);
    const waits = `SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_ID = ${session.threadId}
      AND THREAD_ID IN (SELECT REQUESTING_THREAD_ID FROM performance_schema.data_lock_waits UNION
        SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks WHERE LOCK_STATUS = 'PENDING')`;
    const isWaiting = async (): Promise<true | null> =>
      String((await root.query(waits))[0]) === '' ? null : true;
    await eventually(isWaiting, `${sql} waits`);
    return session.threadId;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { threadId } of this.#all.toReversed()) await root.query(`KILL ${threadId}`);
  }

  async #open(): Promise<Connection> {
    const session = await mysql.connect();
    this.#all.push(session.on('error', () => undefined));
    return session;
  }
}

async function waitsFor(...blockers: readonly number[]): Promise<readonly LockWait[]> {
  const waits = (await (await admin.readHoldings())?.lockWaits(blockers)) ?? [];
  return [...new Map(waits.map((wait) => [JSON.stringify(wait), wait])).values()];
}

test.each([
  ['an updated row', 'BEGIN; UPDATE d.t SET n = 1', 'UPDATE d.t SET n = 2'],
  ['an inserted row', 'BEGIN; INSERT INTO d.t VALUES (2, 0)', 'INSERT INTO d.t VALUES (2, 0)'],
  [
    'a changed index entry',
    'BEGIN; UPDATE d.t SET n = 7 WHERE id = 1',
    'SELECT n FROM d.t FORCE INDEX (n) WHERE n = 7 FOR SHARE',
  ],
  ['a gap', 'BEGIN; SELECT * FROM d.t WHERE id > 5 FOR UPDATE', 'INSERT INTO d.t VALUES (9, 0)'],
  ['a table that was read', 'BEGIN; SELECT * FROM d.t', 'ALTER TABLE d.t COMMENT "new"'],
  ['a locked table', 'LOCK TABLES d.t READ', 'UPDATE d.t SET n = 2'],
  ['a global read lock', 'FLUSH TABLES WITH READ LOCK', 'UPDATE d.t SET n = 2'],
  ['a named lock', "DO GET_LOCK('Jöb', 0)", "DO GET_LOCK('jöb', 600)"],
])(
  'the session that waits for %s is found, with the one that holds it',
  async (_, held, wanted) => {
    await using sessions = new Sessions();
    const bystander = await sessions.holding("DO GET_LOCK('another', 0)");
    const blocker = await sessions.holding(held);
    expect(await waitsFor(blocker)).toEqual([]);

    const waiter = await sessions.waiting(wanted);

    expect(await waitsFor(blocker, bystander)).toEqual([{ waiter, blocker }]);
    expect(await waitsFor(waiter, bystander)).toEqual([]);
  },
);

test('a reader waits for the schema change ahead of it, not for other readers', async () => {
  await using sessions = new Sessions();
  const report = await sessions.holding('BEGIN; SELECT * FROM d.t');
  const change = await sessions.waiting('ALTER TABLE d.t COMMENT "newer"');
  const reader = await sessions.waiting('SELECT * FROM d.t');

  expect(await waitsFor(report)).toEqual([{ waiter: change, blocker: report }]);
  expect(await waitsFor(change)).toEqual([{ waiter: reader, blocker: change }]);
});
