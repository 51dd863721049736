import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { defaultProxyLimits } from '../../proxy/index.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { scalarOf, serve, startAppServer, startProxy, type TestProxy } from './proxy-support.ts';

// `proxy.alterTableMaxMiB`, for an account without privileges over the server. The same statement
// on a twin table, sent directly to MySQL, shows whether it really rewrites or indexes rows.

let mysql: TestMySql;
let proxy: TestProxy;
let root: Connection;
let session: Connection;
const refused = /^PROXY_ALTER_REFUSED: .*gh-ost or pt-online-schema-change/;
const account = { user: 'other', password: 'second', database: 'app' };

beforeAll(async () => {
  mysql = await startAppServer(1);
  root = await mysql.connect();
  await root.query('GRANT ALL ON app.* TO other');
  proxy = await startProxy({
    workers: 1,
    limits: { ...defaultProxyLimits, alterTableBytesMax: 200 * 1024 },
  });
  serve(proxy, mysql);
}, 240_000);
beforeEach(async () => {
  await root.query('DROP DATABASE app; CREATE DATABASE app; USE app');
  session = await proxy.connect(account);
});
afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await mysql?.[Symbol.asyncDispose]();
});

async function createLarge(name: string, partitions = ''): Promise<void> {
  await root.query(`CREATE TABLE ${name} (id INT PRIMARY KEY AUTO_INCREMENT, a INT NOT NULL, b INT,
      v VARCHAR(10), e ENUM('x'), pad VARCHAR(1000), KEY a (a), KEY v (v)) ${partitions};
    INSERT INTO ${name} (a, b, pad) VALUES (1, 1, REPEAT('x', 1000));
    ${`INSERT INTO ${name} (a, b, pad) SELECT a, b, pad FROM ${name};`.repeat(8)}
    ANALYZE TABLE ${name}`);
}

/** Null if the statement succeeds. */
function errorOf(work: Promise<unknown>): Promise<string | null> {
  return work.then(() => null, messageOf);
}

async function definitionOf(table: string): Promise<string> {
  const [rows] = await root.query({ sql: `SHOW CREATE TABLE ${table}`, rowsAsArray: true });
  return JSON.stringify(rows).replaceAll(new RegExp(`\\b${table}(?=\\b|_)`, 'g'), '');
}

/** The indexes with rows. InnoDB gives a new id to each one that it builds. */
async function indexIdsOf(table: string): Promise<string[]> {
  const sql = `SELECT GROUP_CONCAT(index_id) FROM information_schema.innodb_indexes
    JOIN information_schema.innodb_tables t USING (table_id) WHERE t.name = 'app/${table}'`;
  return String(await scalarOf(root, sql)).split(',');
}

test.for([
  'ALTER TABLE % ADD c INT',
  'ALTER TABLE app.`%` ADD c INT, ALGORITHM = DEFAULT, LOCK = NONE',
  'ALTER TABLE % ADD c INT, ALGORITHM=INSTANT',
  'ALTER TABLE % ADD c INT, ALGORITHM=INPLACE',
  'ALTER TABLE % ADD c INT AS (a + 1)',
  'ALTER TABLE % ADD c INT AS (a + 1) STORED',
  'ALTER TABLE % ADD c INT, DROP KEY a',
  'ALTER TABLE % ADD KEY (b)',
  'ALTER TABLE % ADD FULLTEXT (pad)',
  'ALTER TABLE % ADD CHECK (a > 0)',
  'ALTER TABLE % ADD FOREIGN KEY (b) REFERENCES % (id)',
  'ALTER TABLE % DROP b',
  'ALTER TABLE % DROP KEY a, RENAME INDEX v TO w, LOCK=NONE',
  'ALTER TABLE % DROP KEY a, ADD KEY a (a, b)',
  'ALTER TABLE % DROP KEY a, ALGORITHM=COPY',
  'ALTER TABLE % DROP PRIMARY KEY, ADD PRIMARY KEY (id, a)',
  'ALTER TABLE % ALTER b SET DEFAULT 7, ALTER INDEX a INVISIBLE',
  'ALTER TABLE % RENAME COLUMN b TO c',
  'ALTER TABLE % MODIFY v VARCHAR(20)',
  'ALTER TABLE % CHANGE COLUMN `V` w VARCHAR(20) NULL, ALGORITHM=INPLACE, LOCK=NONE',
  'ALTER TABLE % MODIFY v VARCHAR(20), DROP KEY a',
  "ALTER TABLE % MODIFY v VARCHAR(20), MODIFY e ENUM('x', 'y'), CHANGE b c INT DEFAULT 1",
  'ALTER TABLE % CHANGE b c INT',
  'ALTER TABLE % RENAME COLUMN v TO w, DROP KEY a',
  'ALTER TABLE % MODIFY v VARCHAR(200)',
  'ALTER TABLE % MODIFY v VARCHAR(20) UNIQUE',
  'ALTER TABLE % MODIFY v VARCHAR(10) COLLATE utf8mb4_bin',
  "ALTER TABLE % MODIFY e ENUM('x', 'y')",
  "ALTER TABLE % MODIFY a INT NOT NULL COMMENT 'first'",
  'ALTER TABLE % MODIFY a INT',
  'ALTER TABLE % MODIFY b INT NOT NULL',
  'ALTER TABLE % MODIFY b INT FIRST',
  'ALTER TABLE % MODIFY b BIGINT',
  'ALTER TABLE % MODIFY id BIGINT AUTO_INCREMENT',
  "ALTER TABLE % MODIFY id INT AUTO_INCREMENT COMMENT 'key'",
  "ALTER TABLE % COMMENT 'ENGINE' AUTO_INCREMENT = 9000, STATS_SAMPLE_PAGES = 50",
  "ALTER TABLE % COMMENT 'x' ENGINE=InnoDB",
  'ALTER TABLE % DEFAULT CHARSET = latin1',
  'ALTER TABLE % CONVERT TO CHARACTER SET latin1',
  'ALTER TABLE % ROW_FORMAT=COMPACT',
  'ALTER TABLE % ENGINE=InnoDB',
  'ALTER TABLE % FORCE',
  '/*!40000 ALTER TABLE `%` DISABLE KEYS */',
  'CREATE INDEX i ON % (b)',
  'CREATE UNIQUE INDEX i ON % (id) ALGORITHM INPLACE LOCK NONE;',
  'DROP INDEX a ON % -- comment',
  'OPTIMIZE TABLE %',
])('%s is refused exactly if MySQL would build an index or a table', async (template) => {
  for (const table of ['big', 'twin']) await createLarge(table);
  const [before, oldIds] = [await definitionOf('big'), await indexIdsOf('twin')];
  const bigIds = await indexIdsOf('big');
  await root.query(template.replaceAll('%', 'twin'));
  const isLong = (await indexIdsOf('twin')).some((id) => !oldIds.includes(id));

  const error = await errorOf(session.query(template.replaceAll('%', 'big')));

  expect(error).toEqual(isLong ? expect.stringMatching(refused) : null);
  expect(await definitionOf('big')).toBe(isLong ? before : await definitionOf('twin'));
  expect(bigIds).toEqual(expect.arrayContaining(await indexIdsOf('big')));
});

test('a table that has used up its instant changes is not rebuilt either', async () => {
  await createLarge('big');
  let error: string | null = null;
  for (let column = 0; column < 300 && error === null; column += 1)
    error = await errorOf(session.query(`ALTER TABLE big ADD c${column} TINYINT`));
  expect(error).toMatch(refused);
});

test('a faulty statement gets the error of MySQL', async () => {
  await createLarge('big');
  for (const [sql, errno] of [
    ['CREATE INDEX a ON big (b)', 1061],
    ['ALTER TABLE big ADD a INT', 1060],
    ['ALTER TABLE big ADD', 1064],
    ['ALTER TABLE', 1064],
    ['CREATE INDEX i', 1064],
    ['ALTER TABLE missing FORCE', 1146],
    ['PREPARE s FROM', 1064],
  ] as const)
    await expect(session.query(sql), sql).rejects.toMatchObject({ errno });
});

test('small, temporary and shadow tables may be rebuilt, and the session stays as it was', async () => {
  await createLarge('big');
  await session.query('SET information_schema_stats_expiry = 7');
  for (const sql of [
    'CREATE TABLE _big_gho LIKE big',
    'ALTER /* gh-ost */ TABLE `app`.`_big_gho` MODIFY b BIGINT',
    'OPTIMIZE TABLE _big_gho',
    'RENAME TABLE big TO _big_del, _big_gho TO big',
    'CREATE TEMPORARY TABLE _big_del (a INT)',
    'ALTER TABLE _big_del ADD KEY (a)',
  ])
    await session.query(sql);
  expect(await scalarOf(session, 'SELECT @@information_schema_stats_expiry')).toBe(7);
});

test('a size that MySQL has cached does not hide that a table has grown', async () => {
  await createLarge('big');
  await root.query(`CREATE TABLE grown LIKE big;
    SELECT data_length FROM information_schema.tables WHERE table_schema = 'app';
    INSERT INTO grown SELECT * FROM big`);
  const size = "SELECT clustered_index_size FROM mysql.innodb_table_stats WHERE table_name='grown'";
  await expect.poll(() => scalarOf(root, size), { timeout: 120_000 }).toBeGreaterThan(13);
  expect(await errorOf(session.query('OPTIMIZE TABLE missing, grown'))).toMatch(refused);
});

test.for(['utf8mb4', 'latin1'])('an unusual name is found in %s', async (charset) => {
  const name = "`Grün's ``\\`";
  await createLarge(name);
  const own = await proxy.connect({ ...account, charset });
  expect(await errorOf(own.query(`ALTER TABLE ${name} FORCE`))).toMatch(refused);
});

test('only the partitions that are rewritten count', async () => {
  const last = 'PARTITION rest VALUES LESS THAN';
  await createLarge(
    'big',
    `PARTITION BY RANGE (id) (PARTITION old VALUES LESS THAN (5000), ${last} (6000))`,
  );
  const alter = (change: string) => errorOf(session.query(`ALTER TABLE big ${change}`));
  for (const change of ['REBUILD PARTITION old', 'REMOVE PARTITIONING', 'PARTITION BY HASH (id)'])
    expect(await alter(change), change).toMatch(refused);
  for (const change of [
    `REORGANIZE PARTITION rest INTO (PARTITION p VALUES LESS THAN (5500), ${last} (6000))`,
    'ADD PARTITION (PARTITION next VALUES LESS THAN (7000))',
    'DROP PARTITION old',
  ])
    expect(await alter(change), change).toBeNull();
});

test('a prepared statement is refused too', async () => {
  await createLarge('big');
  expect(await errorOf(session.execute('ALTER TABLE big FORCE'))).toMatch(refused);
  expect(await errorOf(session.execute('ALTER TABLE big ADD c INT'))).toBeNull();
  expect(await errorOf(session.query("PREPARE s FROM 'CREATE INDEX i ON big (b)'"))).toMatch(
    refused,
  );
  await session.query("SET @sql = CONCAT('ALTER TABLE ', 'big FORCE'), @other = 'SELECT 1'");
  expect(await errorOf(session.query('PREPARE s FROM @sql'))).toMatch(refused);
  expect(await errorOf(session.query('PREPARE s FROM @other'))).toBeNull();
});

test('no part of a command with several statements runs if one is refused', async () => {
  await createLarge('big');
  await session.query('USE information_schema');
  const first = 'USE app; CREATE TABLE first (a INT);';
  expect(await errorOf(session.query(`${first} ALTER TABLE big ADD c INT`))).toMatch(
    /add ALGORITHM=INSTANT/,
  );
  const quick = 'ALTER TABLE big ADD c INT, ALGORITHM=INSTANT; DROP INDEX a ON big';
  expect(await errorOf(session.query(`${first} ${quick}`))).toBeNull();
});

test('a session can lift the limit, also within a command', async () => {
  await createLarge('big');
  const rebuild = 'ALTER TABLE big FORCE';
  expect(await errorOf(session.query(`SET @binraft_allow_long_alter = 1; ${rebuild}`))).toBeNull();
  expect(await errorOf(session.query(rebuild))).toBeNull();
  await session.query('SET @binraft_allow_long_alter = NULL');
  expect(await errorOf(session.query(rebuild))).toMatch(refused);
});
