import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import type { ImportTarget } from '../../cli/import/cluster-connection.ts';
import { ClusterSession } from '../../cli/import/cluster-session.ts';
import type { Follower } from '../../cli/import/follow/follower.ts';
import { database } from '../oracle/statement.ts';
import { beginFollowing, followSession, openFollower, runAt } from '../support/followed-source.ts';
import { addressOf, sourcePassword, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';

// An account loses its access while a real source is followed into a plain server.

let plain: StockMySql;
let target: ImportTarget;
let source: StockMySql;
let follower: Follower;
let lines: string[];

const createImporter = [
  'DROP USER IF EXISTS importer',
  "CREATE USER importer IDENTIFIED BY 'importer' DEFAULT ROLE 'binraft-import'",
  'GRANT ALL ON *.* TO importer',
];
const createReader = [
  'DROP USER IF EXISTS reader',
  `CREATE USER reader IDENTIFIED BY '${sourcePassword}'`,
  'GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader',
];

beforeAll(async () => {
  plain = await StockMySql.start();
  await runAt(plain, "CREATE ROLE 'binraft-import'");
  const account = { user: 'importer', password: 'importer', authority: null };
  target = { host: '127.0.0.1', port: plain.port, ...account };
});
afterEach(() => follower?.[Symbol.asyncDispose]());
afterAll(() => plain?.[Symbol.asyncDispose]());

const follow = (...statements: readonly string[]) => followSession(follower, source, ...statements);

async function startImport(): Promise<void> {
  await follower?.[Symbol.asyncDispose]();
  lines = [];
  follower = await openFollower(source, target, {
    address: addressOf(source, 'reader'),
    terminal: { line: (text) => lines.push(text) },
  });
}

async function change(server: StockMySql, ...statements: readonly string[]): Promise<void> {
  await runAt(server, 'SET sql_log_bin = OFF', ...statements);
}

async function disconnect(server: StockMySql, user: string): Promise<void> {
  const list = `SELECT id AS id FROM information_schema.processlist WHERE user = '${user}'`;
  for (const { id } of await runAt(server, list))
    await runAt(server, `KILL ${id}`).catch(() => undefined);
}

/** Follows until the lost connection is reported, and then makes two more attempts. */
async function followWhileRefused(): Promise<void> {
  while (lines.length === 0) await follower.applyFor(100);
  await follower.applyFor(100);
  await follower.applyFor(100);
}

async function expectFollowed(): Promise<void> {
  await follow('INSERT INTO t VALUES (2)');
  expect(await runAt(plain, `SELECT id FROM ${database}.t`)).toEqual([{ id: 1 }, { id: 2 }]);
}

describe.each(['5.7', '8.4'] as const)('MySQL %s', (series) => {
  beforeAll(async () => {
    source = await startSource({ series });
    return () => source[Symbol.asyncDispose]();
  });
  beforeEach(async () => {
    await change(plain, ...createImporter);
    await change(source, ...createReader);
    await beginFollowing(source, target);
    await startImport();
    await follow('CREATE TABLE t (id INT PRIMARY KEY)', 'INSERT INTO t VALUES (1)');
  });

  test.each([
    ['is locked', 'ALTER USER reader ACCOUNT LOCK', /Account is locked/],
    ['has an expired password', 'ALTER USER reader PASSWORD EXPIRE', /password/],
    ['is dropped', 'DROP USER reader', /Access denied|not loaded/],
    ['has another password', "ALTER USER reader IDENTIFIED BY 'other'", /Access denied/],
    ['may not replicate', 'REVOKE REPLICATION SLAVE ON *.* FROM reader', /REPLICATION SLAVE/],
    ['may not list binlogs', 'REVOKE REPLICATION CLIENT ON *.* FROM reader', /REPLICATION CLIENT/],
  ])("following ends, and can resume, if the source's account %s", async (_, sql, reason) => {
    await change(source, sql);
    await disconnect(source, 'reader');

    const message = await followWhileRefused().then(() => 'it goes on', String);
    expect(message).toContain(`reader@127.0.0.1:${source.port}`);
    expect(message).toMatch(reason);

    await change(source, ...createReader);
    await startImport();
    await expectFollowed();
  });

  test('a locked account is reported while its dump still runs', async () => {
    await change(source, 'ALTER USER reader ACCOUNT LOCK');
    await expect(follower.lag()).rejects.toThrow(/refuses reader@.*Account is locked/);
  });

  test.each([
    [
      'an account at its limit of connections',
      'ALTER USER reader WITH MAX_USER_CONNECTIONS 1',
      'ALTER USER reader WITH MAX_USER_CONNECTIONS 0',
    ],
    [
      'a limit of the server',
      'SET GLOBAL max_user_connections = 1',
      'SET GLOBAL max_user_connections = 0',
    ],
    ['offline mode', 'SET GLOBAL offline_mode = ON', 'SET GLOBAL offline_mode = OFF'],
  ])('following waits out %s', async (_, begin, end) => {
    await disconnect(source, 'reader');
    await change(source, begin);
    try {
      await followWhileRefused();
    } finally {
      await change(source, end);
    }
    await expectFollowed();
  });

  test.each([
    ['is locked', 'ALTER USER importer ACCOUNT LOCK', /'importer'.*Account is locked/],
    ['has an expired password', 'ALTER USER importer PASSWORD EXPIRE', /password has expired/],
  ])("following ends if the cluster's account %s", async (_, sql, reason) => {
    await change(plain, sql);
    await disconnect(plain, 'importer');
    await expect(follow('INSERT INTO t VALUES (2)')).rejects.toThrow(reason);
  });
});

test('a statement that the server has only parsed does not stay prepared', async () => {
  await runAt(plain, ...createImporter);
  using session = new ClusterSession(target, new SystemClock());
  await session.parse({ sql: Buffer.from('SELECT 1'), schema: '', settings: new Map() });
  const rows = await session.run("SHOW GLOBAL STATUS LIKE 'Prepared_stmt_count'");
  expect(rows).toMatchObject([{ Value: '0' }]);
});
