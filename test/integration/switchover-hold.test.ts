import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { SwitchoverHold, type SwitchoverHoldParts } from '../../node/switchover-hold.ts';
import type { ListedSession } from '../../proxy/proxy-api.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql } from '../support/mysql-server.ts';

// What keeps a real MySQL from becoming read-only. The proxy is left out: each test says which
// sessions it would list.

const clock = new SystemClock();
const options = { deadlineMs: 2000, waitsFirst: true };
const slowWrite = 'UPDATE jobs.t SET n = 1 + SLEEP(1000)';
let mysql: TestMySql;
let own: Connection;

beforeAll(async () => {
  mysql = await startTestMySql();
  own = await mysql.connect();
  await own.query(`SET GLOBAL rpl_semi_sync_source_enabled = OFF; SET GLOBAL read_only = OFF;
    SET GLOBAL event_scheduler = ON; CREATE DATABASE jobs;
    CREATE TABLE jobs.t (id INT PRIMARY KEY, n INT); INSERT INTO jobs.t VALUES (1, 0);
    CREATE USER app IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO app`);
});

afterAll(() => mysql?.[Symbol.asyncDispose]());

test.for([
  ['the event jobs.slow', `CREATE EVENT jobs.slow ON SCHEDULE AT NOW() DO ${slowWrite}`],
  ['a statement whose client has gone', slowWrite],
  ['a session that has locked tables', 'LOCK TABLES jobs.t WRITE'],
  ['a session that has locked tables', 'FLUSH TABLES WITH READ LOCK'],
] as const)('%s is named, and ended before clients are held (%s)', async ([what, sql]) => {
  const { hold, named, blockersAtHold } = holdWith();
  await begin(sql);
  await named(what);

  await eventually(() => hold.begin(options), 'the blocker has gone');

  expect(blockersAtHold).toEqual([0]);
  await own.query('SET GLOBAL super_read_only = ON; SET GLOBAL read_only = OFF');
});

test('only a stop ends the work of root, and a switchover fails without holding anybody', async () => {
  const { hold, named, blockersAtHold } = holdWith();
  const password = readFileSync(join(mysql.directory, 'root.password'), 'utf8').trim();
  await begin(slowWrite, { user: 'root', password });
  await named('a write or a lock of root on the socket');

  await expect(hold.begin(options)).rejects.toThrow(/root on the socket .* has not ended/);

  expect(blockersAtHold).toEqual([]);
  const stop = holdWith({ isStopping: () => true }).hold;
  await eventually(() => stop.begin(options), 'the blocker has gone');
});

test('nobody is held for a write that outlasts its KILL, as in a long rollback', async () => {
  const { hold, named, blockersAtHold } = holdWith({ kill: () => Promise.resolve() });
  const id = await begin(slowWrite);
  await named('a statement whose client has gone');

  await expect(hold.begin(options)).rejects.toThrow('is still being rolled back');

  expect(blockersAtHold).toEqual([]);
  await own.query(`KILL ${id}`);
});

test('nothing is ended while an older dump blocks the switchover, and clients are not blockers', async () => {
  const { hold, named, sessions } = holdWith();
  await eventually(async () => (await hold.blockers()).length === 0 || null, 'nobody writes');
  const connectionId = await begin(slowWrite);
  await named('a statement whose client has gone');
  const client = { port: 'read-write', user: 'app', client: 'host:1', isSecure: false } as const;
  sessions.push({ ...client, connectionId: 0, ageMs: 1e7, busyMs: 1e7 });

  await expect(hold.begin(options)).rejects.toThrow('the work of host:1');

  expect(await hold.blockers()).toMatchObject([{ connectionId, isKilled: false }]);
  sessions.push({ ...client, connectionId, ageMs: 1, busyMs: 1 });
  expect(await hold.blockers()).toEqual([]);
});

/** Sends a statement on a new connection, and returns the id of that connection. */
async function begin(sql: string, account = { user: 'app', password: 'secret' }): Promise<number> {
  const session = await createConnection({ ...account, socketPath: mysql.server.socketPath });
  session.on('error', () => undefined);
  onTestFinished(() => session.destroy());
  session.query(sql).catch(() => undefined);
  return session.threadId;
}

function holdWith(changes: Partial<SwitchoverHoldParts> = {}) {
  const endpoint = { kind: 'port', port: mysql.server.adminPort } as const;
  const connection = new SqlConnection({ ...mysql.account, endpoint }, clock);
  const sessions: ListedSession[] = [];
  const blockersAtHold: number[] = [];
  const hold: SwitchoverHold = new SwitchoverHold({
    proxy: {
      listSessions: () => Promise.resolve({ sessions, total: sessions.length }),
      holdStatements: async ({ beforeHold }) => {
        await beforeHold?.();
        blockersAtHold.push((await hold.blockers()).length);
        return { kind: 'quiet' };
      },
    },
    kill: async (ids) => {
      for (const id of ids) await own.query(`KILL ${id}`);
    },
    isStopping: () => false,
    connection,
    clock,
    logger: silentLogger,
    ...changes,
  });
  onTestFinished(() => {
    hold.end();
    connection.close();
  });
  const named = (what: string): Promise<unknown> =>
    eventually(async () => (await hold.blockers()).find((one) => one.what === what) ?? null, what);
  return { hold, named, sessions, blockersAtHold };
}
