import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { compareSnapshots } from '../../cli/import/compare/compare-snapshots.ts';
import { FindingList, findingLines } from '../../cli/import/core/findings.ts';
import { OldServer } from '../../cli/import/old-server.ts';
import { dumpSnapshot } from '../../cli/import/snapshot/dump-snapshot.ts';
import { openPlainSnapshot, openSourceSnapshot } from '../../cli/import/snapshot/open-snapshot.ts';
import {
  checkPrivileges,
  checkRetention,
  copyBytesPerSecond,
} from '../../cli/import/source-checks.ts';
import { awkwardSchema } from '../support/awkward-schema.ts';
import { eventually } from '../support/eventually.ts';
import { addressOf, sourcePassword, startSource } from '../support/source-server.ts';
import type { StockMySql } from '../support/stock-mysql.ts';

// Snapshots of a source server. Two snapshots of one server stand in for the two sides of an
// import.

const clock = new SystemClock();
const otherValues = 'has other values';
const changes = [
  ['UPDATE numbers SET f = 1234570 WHERE id = 0', otherValues],
  ['UPDATE numbers SET d = -1.7976931348623155e308 WHERE id = 0', otherValues],
  // An UPDATE would change nothing, because the two documents compare as equal.
  [
    `REPLACE INTO j (id, v, b, bits, fixed, at)
       SELECT id, JSON_SET(v, '$.price', 1.5e0), b, bits, fixed, at FROM j AS old WHERE id = 1`,
    otherValues,
  ],
  ["UPDATE names SET v = 'bob' WHERE v = 'bob'", otherValues],
  ["UPDATE `größe ?` SET e = '' WHERE e = 0", otherValues],
  ['DELETE FROM parts WHERE id = 1', 'has 1 rows in the cluster, and 2 at the source'],
  ['ALTER DATABASE odd CHARSET ascii', 'the collation is "ascii_general_ci" in the cluster'],
  ['ALTER TABLE hashed COLLATE utf8mb4_bin', 'the collation is "utf8mb4_bin"'],
  ['ALTER TABLE `größe ?` MODIFY s VARCHAR(9) COLLATE cp932_bin', 'the collation of column s'],
  ['ALTER TABLE hashed MODIFY a BIGINT', 'the type of column a is "bigint"'],
  ['ALTER TABLE numbers ALTER f SET DEFAULT 1234570', 'the column f'],
  ['ALTER TABLE parts MODIFY even INT AS (NOT id % 3)', 'the column even'],
  ['ALTER TABLE shapes DROP KEY g', 'the index g is missing in the cluster'],
  ['ALTER TABLE loose DROP FOREIGN KEY loose_ibfk_1', 'the constraint loose_ibfk_1 is missing'],
  ["ALTER TABLE lists ADD PARTITION (PARTITION q VALUES IN ('b'))", 'the partitioning'],
  ['ALTER SQL SECURITY INVOKER VIEW a_view AS SELECT COUNT(*) FROM names', 'the query'],
  ['ALTER FUNCTION one SQL SECURITY INVOKER', 'the body'],
  ["ALTER EVENT daily ON SCHEDULE EVERY 2 DAY STARTS '2037-01-01'", 'event odd.daily'],
  ['DROP TRIGGER a', 'trigger odd.a: exists at the source, but not in the cluster'],
  ['CREATE TABLE stray (a INT)', 'table odd.stray: exists in the cluster, but not at the source'],
] as const;

describe.each([
  { series: '5.7', hasGtids: false },
  { series: '8.4', hasGtids: true },
] as const)('MySQL $series', (options) => {
  let mysql: StockMySql;
  let root: Connection;
  let server: OldServer;

  const ask = async (sql: string) => (await root.query<RowDataPacket[]>(sql))[0];
  const run = async (...statements: readonly string[]): Promise<void> => {
    for (const sql of statements) await ask(sql);
  };
  const tableLocks = async () =>
    Number((await ask("SHOW GLOBAL STATUS LIKE 'Com_lock_tables'"))[0]?.['Value']);

  beforeAll(async () => {
    mysql = await startSource(options);
    root = await mysql.connect();
    await run(
      ...awkwardSchema(options.series),
      'CREATE DATABASE busy',
      'CREATE TABLE busy.t (n INT)',
    );
    server = await OldServer.open(addressOf(mysql, 'managed'));
  });

  afterAll(async () => {
    server?.[Symbol.dispose]();
    root?.destroy();
    await mysql?.[Symbol.asyncDispose]();
  });

  /** Each session commits one row at a time, until disposal. */
  async function startWriters(count: number): Promise<AsyncDisposable> {
    await run('TRUNCATE busy.t', 'FLUSH BINARY LOGS');
    let isWriting = true;
    const writers = Array.from({ length: count }, async () => {
      const connection = await mysql.connect();
      while (isWriting) await connection.query('INSERT INTO busy.t VALUES (1)');
      connection.destroy();
    });
    await eventually(
      async () => (await ask('SELECT 1 FROM busy.t LIMIT 1'))[0] ?? null,
      'a row is written',
    );
    return {
      async [Symbol.asyncDispose]() {
        isWriting = false;
        await Promise.all(writers);
      },
    };
  }

  async function expectExactPosition(source: OldServer): Promise<void> {
    using snapshot = await openSourceSnapshot(source, { schemas: ['busy'], clock });
    const { file, position, gtids } = snapshot.place;
    const events = (await ask(`SHOW BINLOG EVENTS IN '${file}'`)).filter(
      ({ Pos }) => Pos < position,
    );
    const commits = events.filter((event) => event['Event_type'] === 'Xid').length;
    expect(await snapshot.session.ask('SELECT COUNT(*) AS n FROM busy.t')).toEqual([
      { n: `${commits}` },
    ]);
    const lastGtid = events.findLast((event) => event['Event_type'] === 'Gtid')?.['Info'];
    expect(gtids?.replace(':1-', ':')).toBe(lastGtid?.split("'")[1]);
  }

  test('a snapshot has exactly the commits before its position', async () => {
    await using _writers = await startWriters(2);
    for (let round = 0; round < 5; round += 1) await expectExactPosition(server);
  });

  test.each(['LOCK TABLES', 'RELOAD'])(
    'if commits never pause, the privilege %s is enough for a snapshot',
    async (privilege) => {
      const user = privilege.slice(0, 4);
      await run(
        `CREATE USER \`${user}\` IDENTIFIED BY '${sourcePassword}'`,
        `GRANT SELECT, REPLICATION CLIENT, ${privilege} ON *.* TO \`${user}\``,
        'SET GLOBAL binlog_group_commit_sync_delay = 50000',
      );
      using limited = await OldServer.open(addressOf(mysql, user));
      await using _writers = await startWriters(6);
      await expectExactPosition(limited);
      await run('SET GLOBAL binlog_group_commit_sync_delay = 0');
    },
  );

  test('an open transaction does not delay a snapshot, and no lock is taken', async () => {
    await run('TRUNCATE busy.t', 'BEGIN', 'INSERT INTO busy.t VALUES (1)');
    const before = await tableLocks();
    using snapshot = await openSourceSnapshot(server, { schemas: ['busy'], clock });
    await run('COMMIT');
    expect(await snapshot.session.ask('SELECT n FROM busy.t')).toEqual([]);
    expect(await tableLocks()).toBe(before);
  });

  test.each(changes)('the comparison notices %s', async (sql, says) => {
    using source = await openPlainSnapshot(server, ['odd']);
    await run(sql);
    using cluster = await openPlainSnapshot(server, ['odd']);
    const { differences } = await compareSnapshots({ source, cluster });
    expect(findingLines(differences, 'missing')).toEqual([expect.stringContaining(says)]);
  });

  test('a large table is read in ranges, and a difference is located', async () => {
    await run(
      'CREATE DATABASE wide',
      'CREATE TABLE wide.t (a VARCHAR(9), b INT, c INT, PRIMARY KEY (a, b))',
      'INSERT INTO wide.t SELECT x.id, y.id * 2 + z.n, 0 FROM numbers x, numbers y, (SELECT 0 AS n UNION SELECT 1) z LIMIT 60000',
    );
    using source = await openPlainSnapshot(server, ['wide']);
    await run('UPDATE wide.t SET c = 1 ORDER BY a DESC, b DESC LIMIT 1');
    using cluster = await openPlainSnapshot(server, ['wide']);
    expect(await compareSnapshots({ source, cluster })).toMatchObject({
      rows: 60_000,
      differences: [{ why: expect.stringContaining('where (a, b) > (') }],
    });
  });

  test.each(['ALTER TABLE busy.t FORCE', 'ALTER TABLE busy.t ADD m INT', 'DROP TABLE busy.t'])(
    'an open snapshot does not block %s, and then refuses to read the table',
    async (sql) => {
      using source = await openPlainSnapshot(server, ['busy']);
      using cluster = await openPlainSnapshot(server, ['busy']);
      expect(await compareSnapshots({ source, cluster })).toMatchObject({ undecided: [] });
      await run(sql);
      const result = await compareSnapshots({ source, cluster });
      expect(result).toMatchObject({ differences: [], undecided: ['table busy.t'] });
      await expect(Array.fromAsync(dumpSnapshot(source, 'everything'))).rejects.toThrow(
        'was altered',
      );
    },
  );

  test('a copy fails if its connection is lost within a table', async () => {
    using source = await openPlainSnapshot(server, ['wide']);
    const [own] = await source.session.ask('SELECT CONNECTION_ID() AS id');
    const rows = source.session.stream("SELECT REPEAT('a', 10000) FROM wide.t");
    await rows.next();
    await run(`KILL ${own?.['id']}`);
    await expect(Array.fromAsync(rows)).rejects.toMatchObject({ code: 'IMPORT_SOURCE_FAILED' });
  });

  test('an account that cannot see triggers is refused', async () => {
    await run(
      `CREATE USER reader IDENTIFIED BY '${sourcePassword}'`,
      'GRANT SELECT, EVENT ON *.* TO reader',
      'GRANT TRIGGER ON `wi%`.* TO reader',
    );
    using reader = await OldServer.open(addressOf(mysql, 'reader'));
    const findings = new FindingList();
    await checkPrivileges(reader, ['odd', 'wide'], findings);
    expect(findings.all).toMatchObject([
      { what: 'schema odd', why: expect.stringContaining('grant it TRIGGER on') },
    ]);
  });

  test('a view is not a difference if the account may not run its functions', async () => {
    await run(
      `CREATE USER viewer IDENTIFIED BY '${sourcePassword}'`,
      'GRANT SELECT, SHOW VIEW, TRIGGER, EVENT ON *.* TO viewer',
      'CREATE DATABASE seen',
      'CREATE FUNCTION seen.f() RETURNS INT DETERMINISTIC RETURN 1',
      'CREATE VIEW seen.v AS SELECT seen.f() AS n',
    );
    using viewer = await OldServer.open(addressOf(mysql, 'viewer'));
    using source = await openPlainSnapshot(viewer, ['seen']);
    using cluster = await openPlainSnapshot(server, ['seen']);
    expect((await compareSnapshots({ source, cluster })).differences).toEqual([]);
  });

  test('a comparison that continues an interrupted one reads no table twice', async () => {
    await run('CREATE DATABASE twice');
    for (const table of ['twice.a', 'twice.b']) {
      await run(`CREATE TABLE ${table} (id INT PRIMARY KEY)`);
      await run(`INSERT INTO ${table} VALUES (1), (2)`);
    }
    using source = await openPlainSnapshot(server, ['twice']);
    using cluster = await openPlainSnapshot(server, ['twice']);
    const equalRows = new Map([['table twice.a', 100]]);
    expect((await compareSnapshots({ source, cluster, equalRows })).rows).toBe(102);
    expect(equalRows.get('table twice.b')).toBe(2);
  });

  test('a binlog that may expire during the copy is reported with a setting that is enough', async () => {
    const notes = async (): Promise<readonly string[]> => {
      const findings = new FindingList();
      await checkRetention(server, 1e12 / copyBytesPerSecond, findings);
      return findingLines(findings.all, 'note');
    };
    await run(
      `SET GLOBAL ${options.series === '5.7' ? 'expire_logs_days = 1' : 'binlog_expire_logs_seconds = 86400'}`,
    );
    const [note = ''] = await notes();
    expect(note).toContain('kept for only 24 h');
    await run(note.slice(note.indexOf('SET GLOBAL')));
    expect(await notes()).toEqual([]);
  });
});
