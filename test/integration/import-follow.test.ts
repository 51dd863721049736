import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import type { ImportTarget } from '../../cli/import/cluster-connection.ts';
import { checkLoggedFully } from '../../cli/import/follow/check-source.ts';
import type { Follower } from '../../cli/import/follow/follower.ts';
import { cutoverActions } from '../../cli/import/move/cutover-actions.ts';
import { readSourceState } from '../../cli/import/move/source-state.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { printSettingDifferences } from '../../cli/import/source-settings.ts';
import { database } from '../oracle/statement.ts';
import { eventually } from '../support/eventually.ts';
import {
  beginFollowing,
  binlogEnd,
  followSession,
  openFollower,
  runAt,
  wouldResume,
} from '../support/followed-source.ts';
import { addressOf, replicate, startSource } from '../support/source-server.ts';
import { StockMySql } from '../support/stock-mysql.ts';
import { tableContents } from '../support/table-contents.ts';
import { startRelay } from './cutting-relay.ts';
import { appliedCases, appliedSince8, stoppingCases } from './followed-cases.ts';

// Real sources are followed into a plain server. test/e2e/import-replay.test.ts has a cluster.

let plain: StockMySql;
let target: ImportTarget;
let source: StockMySql;
let follower: Follower;

beforeAll(async () => {
  plain = await StockMySql.start();
  await runAt(
    plain,
    "CREATE ROLE 'binraft-import'",
    "CREATE USER importer IDENTIFIED BY 'importer' DEFAULT ROLE 'binraft-import'",
    'GRANT ALL ON *.* TO importer',
  );
  target = {
    host: '127.0.0.1',
    port: plain.port,
    user: 'importer',
    password: 'importer',
    authority: null,
  };
});
afterEach(() => follower?.[Symbol.asyncDispose]());
afterAll(() => plain?.[Symbol.asyncDispose]());

const follow = (...statements: readonly string[]) => followSession(follower, source, ...statements);
const table = `${database}.t`;

async function restartImport(options: Parameters<typeof openFollower>[2] = {}): Promise<void> {
  await follower?.[Symbol.asyncDispose]();
  follower = await openFollower(source, target, options);
}

async function beginWithTable(): Promise<void> {
  await beginFollowing(source, target);
  await restartImport();
  await follow(
    'CREATE TABLE t (id INT PRIMARY KEY, n INT)',
    'INSERT INTO t VALUES (1, 10), (2, 20)',
    'CREATE TABLE outside.t LIKE t',
  );
}

async function contentsOf(server: StockMySql): Promise<unknown> {
  const connection = await server.connect();
  const rows = await tableContents(connection, [database, 'later']);
  const [columns] =
    await connection.query(`SELECT table_name AS t, column_name AS c, is_nullable AS n,
    REPLACE(collation_name, 'utf8_', 'utf8mb3_') AS o FROM information_schema.columns
    WHERE table_schema IN ('${database}', 'later') ORDER BY table_schema, table_name, ordinal_position`);
  connection.destroy();
  return { rows, columns };
}

async function expectEqual(): Promise<void> {
  expect(await contentsOf(plain)).toEqual(await contentsOf(source));
}

describe.each([
  { series: '5.7', hasGtids: false },
  { series: '8.0', hasGtids: false },
] as const)('MySQL $series', (kind) => {
  beforeAll(async () => {
    source = await startSource({ ...kind, options: ['--secure-file-priv='] });
    return () => source[Symbol.asyncDispose]();
  });
  beforeEach(beginWithTable);

  test.each(Object.entries({ ...appliedCases, ...(kind.series !== '5.7' && appliedSince8) }))(
    'the result is that of the source: %s',
    async (_, statements) => {
      await follow(...statements);
      await expectEqual();
      expect(await runAt(plain, "SHOW DATABASES LIKE 'outside'")).toEqual([]);
    },
  );

  test.each(stoppingCases)('following stops at %s', async (_, reason, statements) => {
    const message = await follow(...statements).catch(String);
    expect(message).toMatch(/following stopped at binlog\.\d+:\d+: .* starts over with a new copy/);
    expect(message).toContain(reason);
    expect(await wouldResume(source, target)).toBe(false);
  });

  test('following stops at an incident', async () => {
    const limit = 'SET GLOBAL binlog_stmt_cache_size = 4096, GLOBAL max_binlog_stmt_cache_size =';
    await follow('CREATE TABLE m (b LONGBLOB) ENGINE = MyISAM', `${limit} 4096`);
    const insert = "INSERT INTO m SELECT REPEAT('x', 100000) FROM t";
    await expect(follow(insert)).rejects.toThrow('max_binlog_stmt_cache_size');
    await expect(follow(`${limit} DEFAULT`)).rejects.toThrow('reports an incident');
  });

  test('following stops when an XA transaction from before the copy commits', async () => {
    const xa = await source.connect();
    await xa.query('CREATE DATABASE held');
    await xa.query('CREATE TABLE held.t (n INT)');
    for (const sql of [
      "XA START 'x'",
      'INSERT INTO held.t VALUES (1)',
      "XA END 'x'",
      "XA PREPARE 'x'",
    ])
      await xa.query(sql);
    await beginWithTable();
    await xa.query("XA COMMIT 'x'");
    xa.destroy();
    await expect(follow()).rejects.toThrow('whose changes the import has not seen');
  });

  test('each skipped transaction is counted under its rule, also after a restart', async () => {
    const before = follower.skipped['not imported'] ?? 0;
    await follow(
      'CREATE USER late',
      'GRANT SELECT ON t TO late',
      'DROP USER late',
      'ANALYZE TABLE t',
      'FLUSH PRIVILEGES',
      "CREATE TABLESPACE s ADD DATAFILE 's.ibd'",
      'DROP TABLESPACE s',
      'CREATE TABLE void (n INT) ENGINE = BLACKHOLE',
    );
    await restartImport();
    await follow('INSERT INTO void VALUES (1)');
    expect(follower.skipped).toEqual({
      accounts: 3,
      maintenance: 2,
      'server objects': 2,
      'not imported': before + 2,
    });
    expect(follower.findings.all.map(({ what }) => what)).toEqual([`table ${database}.void`]);
  });

  test('scheduled events do not run in the cluster', async () => {
    const schedule = "ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01'";
    await follow(
      `CREATE EVENT a ${schedule} COMMENT 'enable' DO DO 1`,
      `CREATE EVENT b ${schedule} DISABLE DO DO 1`,
      'ALTER EVENT b ENABLE',
    );
    const events = await runAt(plain, `SHOW EVENTS FROM ${database}`);
    expect(events.map((event) => event['Status'])).toEqual(['DISABLED', 'DISABLED']);
  });

  test('a refused row is named by its transaction, and following resumes after a repair', async () => {
    await runAt(plain, `DELETE FROM ${table} WHERE id = 2`);
    const others = Array(5).fill(`UPDATE ${table} SET n = n + 1 WHERE id = 1`);
    await runAt(source, ...others);
    const { file, position } = await binlogEnd(source);
    await expect(follow('UPDATE t SET n = n * 2', ...others)).rejects.toThrow(
      `stopped at ${file}:${position}: the cluster refused a row of ${table} with error 1032`,
    );
    await runAt(plain, `INSERT INTO ${table} VALUES (2, 20)`);
    expect(await wouldResume(source, target)).toBe(true);
    await restartImport();
    await follow();
    await expectEqual();
  });

  test.each(['ADD more INT', 'MODIFY n BIGINT'])(
    'rows are not applied to a table after %s in the cluster alone',
    async (change) => {
      await runAt(plain, `ALTER TABLE ${table} ${change}`);
      await restartImport();
      await expect(follow('UPDATE t SET n = 0')).rejects.toThrow('following stopped at');
    },
  );

  test('following resumes after the operator has replaced refused DDL', async () => {
    await expect(
      follow('CREATE TABLE u LIKE outside.t', 'INSERT INTO u VALUES (1, 1)'),
    ).rejects.toThrow('Make this change in the cluster yourself');
    await runAt(plain, `CREATE TABLE ${database}.u LIKE ${table}`);
    await restartImport();
    await follow();
    await expectEqual();
  });

  test("the source cannot change a schema of the cluster's own", async () => {
    await runAt(plain, 'CREATE DATABASE later', 'CREATE TABLE later.own (n INT)');
    await follow('DROP TABLE IF EXISTS later.own', 'DROP DATABASE IF EXISTS later');
    await expect(follow('CREATE DATABASE IF NOT EXISTS later')).rejects.toThrow('one of its own');
    expect(await runAt(plain, 'SHOW TABLES FROM later')).toHaveLength(1);
  });

  test('following pauses exactly at a position', async () => {
    await runAt(source, `UPDATE ${table} SET n = 1`);
    const [middle, contents] = [await binlogEnd(source), await contentsOf(source)];
    await runAt(source, `UPDATE ${table} SET n = 2`);
    expect(await follower.applyUntil(middle)).toBe(true);
    expect(await contentsOf(plain)).toEqual(contents);
    expect((await follower.lag())?.bytes).toBe(
      (await binlogEnd(source)).position - middle.position,
    );
    await follow();
    expect(await follower.lag()).toEqual({ seconds: 0, bytes: 0 });
    expect(await follower.applyUntil(middle)).toBe(false);
  });

  test('a purged binlog needs a new copy', async () => {
    await restartImport();
    await source.restart();
    await runAt(source, `PURGE BINARY LOGS TO '${(await binlogEnd(source)).file}'`);
    await expect(follow()).rejects.toThrow('no longer has that part of its binlog');
    expect(await wouldResume(source, target)).toBe(false);
  });
});

describe('interruptions', () => {
  beforeAll(async () => {
    source = await startSource({ series: '8.4' });
    return () => source[Symbol.asyncDispose]();
  });
  beforeEach(beginWithTable);

  describe.each(['request', 'answer'] as const)('when the %s is lost', (lost) => {
    test.each([
      ['t TO x', 'CREATE TABLE u LIKE t', 'RENAME TABLE t TO x, u TO t, x TO u'],
      [
        'EXCHANGE',
        'CREATE TABLE u (id INT PRIMARY KEY, n INT) PARTITION BY KEY ()',
        'ALTER TABLE u EXCHANGE PARTITION p0 WITH TABLE t',
      ],
      [
        'CHANGE',
        'ALTER TABLE t ADD m INT',
        'UPDATE t SET m = id',
        'ALTER TABLE t DROP n, CHANGE m n INT, ADD m INT',
      ],
      ['ADD m', 'ALTER TABLE t ADD m INT'],
      ['TRUNCATE', 'TRUNCATE t'],
      ['CREATE TABLE `u`', 'CREATE TABLE u SELECT * FROM t'],
      ['CREATE DATABASE later', 'CREATE DATABASE later', 'CREATE TABLE later.t (n INT)'],
      ['DROP PROCEDURE', 'CREATE PROCEDURE p() DO 1', 'DROP PROCEDURE P'],
      [';COMMIT', 'INSERT INTO t VALUES (3, 30)'],
    ])('a change is made exactly once: %s', async (text, ...statements) => {
      using relay = await startRelay(plain.port);
      await restartImport({ target: { ...target, port: relay.port } });
      relay.cut = { text, lost };
      await follow(...statements);
      expect(relay.cut).toBeNull();
      await expectEqual();
    });
  });

  test('a new import waits for the DDL that a killed one has left running', async () => {
    await follow('CREATE TABLE u LIKE t');
    using relay = await startRelay(plain.port);
    await restartImport({ target: { ...target, port: relay.port } });
    const reader = await plain.connect();
    await reader.query(`LOCK TABLES ${database}.u READ`);
    await runAt(source, `USE ${database}`, 'RENAME TABLE t TO x, u TO t, x TO u');
    const waitsFor = async (state: string) => {
      await follower.applyFor(100);
      return (await runAt(plain, 'SHOW PROCESSLIST')).find((row) => row['State'] === state) ?? null;
    };
    await eventually(() => waitsFor('Waiting for table metadata lock'), 'the RENAME waits');
    relay.awaitsAnswers = true;
    await restartImport();
    await eventually(() => waitsFor('User lock'), 'the new import waits');
    reader.destroy();
    await follow();
    await expectEqual();
  });

  test('following reconnects after a crash of the source, and says so', async () => {
    const lines: string[] = [];
    await restartImport({ terminal: { line: (text) => lines.push(text) } });
    await follow('UPDATE t SET n = 1');
    await source.kill();
    await follower.applyFor(100);
    expect(await follower.lag()).toBeNull();
    await source.restart();
    await follow('UPDATE t SET n = n + 1');
    await expectEqual();
    expect(lines.join()).toMatch(/^Reconnecting to the source: .*,Following again, at binlog/);
  });

  test('the position of version 0.2.0 resumes, and gets its GTIDs', async () => {
    const place = JSON.stringify(await binlogEnd(source));
    await runAt(plain, `REPLACE INTO binraft_import.followed VALUES (1, 7, '${place}')`);
    expect(await wouldResume(source, target)).toBe(true);
    await restartImport({ schemas: [database] });
    await follow(
      'INSERT INTO t VALUES (3, 30)',
      `SET gtid_next = '${randomUUID()}:tag:1'`,
      'BEGIN',
      'COMMIT',
    );
    await expectEqual();
    const [row] = await runAt(source, 'SELECT @@gtid_executed AS gtids');
    expect(follower.position.gtids?.replaceAll('\n', '')).toBe(row?.['gtids'].replaceAll('\n', ''));
  });
});

describe.each(['5.7', '8.0'] as const)('replicas of MySQL %s', (series) => {
  test('following moves to a replica, but only to one that has what was applied', async () => {
    await using primary = await startSource({ series });
    await using replica = await startSource({ series });
    const catchUp = async () => {
      const [row] = await runAt(primary, 'SELECT @@GLOBAL.gtid_executed AS gtids');
      await runAt(replica, 'START SLAVE', `DO WAIT_FOR_EXECUTED_GTID_SET('${row?.['gtids']}')`);
    };
    await replicate(replica, primary);
    source = primary;
    await beginWithTable();
    await catchUp();
    await runAt(replica, 'STOP SLAVE', 'FLUSH BINARY LOGS');
    using relay = await startRelay(primary.port);
    await restartImport({ address: { ...addressOf(primary, 'managed'), port: relay.port } });
    await follow('INSERT INTO t VALUES (3, 30)');
    await expect(wouldResume(replica, target)).rejects.toThrow(
      'lacks transactions that the cluster has applied',
    );

    await runAt(primary, `INSERT INTO ${table} VALUES (4, 40)`);
    await catchUp();
    expect(await wouldResume(replica, target)).toBe(true);
    relay.serverPort = replica.port;
    source = replica;
    const { unverified } = follower;
    expect(await follower.lag()).toBeNull();
    await follow();
    await expectEqual();
    expect(follower.unverified, 'an earlier comparison no longer counts').toBeGreaterThan(
      unverified,
    );

    await primary.kill();
    await restartImport();
    await follow('SET GLOBAL read_only = OFF', 'UPDATE t SET n = n + 1');
    await expectEqual();
  });

  test('a source without a fence counts as stopped only if the imported schemas are', async () => {
    await using primary = await startSource({ series });
    await using replica = await startSource({ series });
    const replicated = async (...statements: readonly string[]): Promise<void> => {
      const [row] = await runAt(primary, ...statements, 'SELECT @@GLOBAL.gtid_executed AS gtids');
      await runAt(replica, `DO WAIT_FOR_EXECUTED_GTID_SET('${row?.['gtids']}')`);
    };
    source = primary;
    await beginWithTable();
    await replicate(replica, primary);
    await replicated();
    source = replica;
    await restartImport();
    await follow();
    using server = await OldServer.open(addressOf(replica, 'managed'));
    const run = (sql: string) => server.query(sql);
    const actions = cutoverActions({
      checkUnchanged: () => Promise.resolve(),
      ...{ server, follower, sourceFence: null, wayBack: null, clock: new SystemClock() },
      outlook: { source: await readSourceState(run), binlogPorts: [] },
      writers: { check: () => Promise.resolve() },
      applyUntil: async (end) => void expect(await follower.applyUntil(end)).toBe(true),
    });
    const confirmAfter = async (meanwhile: () => Promise<unknown>): Promise<void> => {
      const step = [{ source: run, cluster: run }, new AbortController().signal] as const;
      await actions['catch-up']?.(...step);
      await meanwhile();
      await actions['confirm-fence']?.(...step);
    };
    await confirmAfter(() => replicated('INSERT INTO outside.t VALUES (1, 1)'));
    for (const sql of [`UPDATE ${table} SET n = 0`, `TRUNCATE ${table}`])
      await expect(confirmAfter(() => replicated(sql))).rejects.toThrow('still takes writes');
    await expect(confirmAfter(() => runAt(replica, 'STOP SLAVE SQL_THREAD'))).rejects.toThrow(
      'its replication is stopped or behind',
    );
  });
});

test('a source that becomes a replica without logging its updates is refused', async () => {
  await using silent = await startSource({ series: '5.7', options: ['--log-slave-updates=OFF'] });
  source = silent;
  await beginWithTable();
  await runAt(silent, `CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${plain.port}`);
  await expect(follower.lag()).rejects.toThrow('turn log_slave_updates on');
});

test.each(['--binlog-do-db=logged', '--binlog-ignore-db=quiet'])(
  'a schema that can change without a row event is refused: %s',
  async (filter) => {
    await using filtered = await startSource({ series: '5.7', options: [filter] });
    await runAt(filtered, 'CREATE DATABASE logged', 'CREATE DATABASE quiet');
    using server = await OldServer.open(addressOf(filtered, 'managed'));
    await expect(checkLoggedFully(server, ['logged', 'quiet'])).rejects.toThrow(
      'its binlog lacks the schema quiet',
    );
    const child = (name: string, rule: string): string =>
      `CREATE TABLE logged.${name} (p INT, FOREIGN KEY (p) REFERENCES quiet.p (id) ${rule})`;
    await runAt(filtered, 'CREATE TABLE quiet.p (id INT PRIMARY KEY)', child('a', ''));
    await checkLoggedFully(server, ['logged']);
    await runAt(filtered, child('b', 'ON DELETE SET NULL'));
    await expect(checkLoggedFully(server, ['logged'])).rejects.toThrow(
      'logged.b cascades from the schema quiet',
    );
  },
);

test('the settings that give statements another meaning in the cluster are listed', async () => {
  await using old = await startSource({
    series: '5.7',
    options: [
      '--default-time-zone=-03:30',
      '--character-set-server=latin1',
      '--collation-server=latin1_swedish_ci',
    ],
  });
  using server = await OldServer.open(addressOf(old, 'managed'));
  const lines: string[] = [];
  const report = { field: (_: string, ...values: readonly string[]) => void lines.push(...values) };
  await printSettingDifferences(
    server,
    { run: (sql) => runAt(plain, sql), requiresTls: false },
    report,
  );
  expect(lines.join()).not.toContain('before any data is copied');
  expect(lines).toContain('      explicit_defaults_for_timestamp: OFF');
  expect(lines.filter((line) => line.includes('at the source'))).toEqual([
    expect.stringMatching(/^character_set_server /),
    expect.stringMatching(/^collation_server /),
    expect.stringMatching(/^event_scheduler /),
    'explicit_defaults_for_timestamp is "OFF" at the source, and "ON" in the cluster',
    expect.stringMatching(/^innodb_autoinc_lock_mode /),
    expect.stringMatching(/^time_zone is "-03:30" at the source/),
  ]);
});
