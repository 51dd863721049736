import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { CompareSession } from '../../mysql-bridge/consistency/compare/compare-session.ts';
import { matchDefinitions } from '../../mysql-bridge/consistency/compare/core/match-definitions.ts';
import { scopeOf } from '../../mysql-bridge/consistency/compare/core/statement-scope.ts';
import { readDefinitions } from '../../mysql-bridge/consistency/compare/definitions.ts';
import { checksumTable } from '../../mysql-bridge/consistency/compare/table-checksum.ts';
import { TablespaceAges } from '../../mysql-bridge/consistency/compare/tablespace-ages.ts';
import type { Key } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { eventually } from '../support/eventually.ts';
import { startTestMySql, type TestMySql, testInstallation } from '../support/mysql-server.ts';

// Equal rows must have equal hashes, and any change of a stored value must change the hash. The
// tests compare a table with its copy on one real server.

const clock = new SystemClock();
const isMysql8 = (await testInstallation()).version.startsWith('8.');
const whole = { after: null, upTo: null };
let mysql: TestMySql;
let root: Connection;
let session: CompareSession;
let connect: () => SqlConnection;

beforeAll(async () => {
  mysql = await startTestMySql();
  root = await mysql.connect();
  for (const sql of [
    'SET GLOBAL rpl_semi_sync_source_enabled = OFF',
    'SET GLOBAL read_only = OFF',
    'CREATE DATABASE one CHARSET utf8mb4',
    'CREATE DATABASE two CHARSET utf8mb4',
    'CREATE TABLESPACE shared',
  ])
    await root.query(sql);
  const { adminPort } = mysql.server;
  connect = () =>
    new SqlConnection({ ...mysql.account, endpoint: { kind: 'port', port: adminPort } }, clock);
  session = new CompareSession(connect, clock);
  await session.open();
});

afterAll(async () => {
  session?.close();
  await mysql?.[Symbol.asyncDispose]();
});

async function hashOf(schema: string, name = 't'): Promise<string> {
  return (await session.hash({ schema, name }, whole)).text;
}

/** The same table with the same rows in both schemas. */
async function twice(definition: string, values: string): Promise<void> {
  for (const schema of ['one', 'two']) {
    await root.query(`DROP TABLE IF EXISTS ${schema}.t`);
    await root.query(`CREATE TABLE ${schema}.t ${definition}`);
    await root.query(`INSERT INTO ${schema}.t ${values}`);
  }
}

test.for([
  ['INT', '1', 'v + 1'],
  ['VARCHAR(9)', "'a'", "'A'"],
  ['VARCHAR(9)', "'a'", "'a '"],
  ['VARCHAR(9)', 'NULL', "''"],
  ['VARCHAR(9) CHARACTER SET latin1', "'ä'", "'a'"],
  ['CHAR(9) CHARACTER SET utf16', "'ä'", "'a'"],
  ['VARBINARY(9)', "X'00'", "X'0000'"],
  ['FLOAT', '0.1', '0.10000001'],
  ['DOUBLE', '0.1', '0.1e0 + 0.2e0 - 0.2e0'],
  ['DECIMAL(65, 30)', '0.1', `v + 0.${'0'.repeat(29)}1`],
  ['BIT(64)', "b'1'", '~0'],
  ["ENUM('1', '0')", "'1'", "'0'"],
  [`SET(${Array.from({ length: 64 }, (_, position) => `'${position}'`).join()})`, "'63'", "'63,0'"],
  ['DATETIME(6)', "'2026-01-02 03:04:05.000001'", "'2026-01-02 03:04:05.000002'"],
  ['TIMESTAMP NULL', "'2026-01-02 03:04:05'", "'2026-01-02 03:04:06'"],
  ['TIME(3)', "'-01:02:03.001'", "'-01:02:03.002'"],
  ['YEAR', '2026', '2027'],
  ...(!isMysql8 ? [['VECTOR(2)', "STRING_TO_VECTOR('[1, 2]')", "STRING_TO_VECTOR('[1, 3]')"]] : []),
  ['FLOAT', '1234567.875', '1234570'],
  ['LONGBLOB', "REPEAT('x', 2000000)", "CONCAT(v, 'x')"],
  ['LONGTEXT', "'a'", "'A'"],
  ['JSON', `'{"a": 1}'`, `'{"a": "1"}'`],
  ['JSON', "JSON_ARRAY(DATE '2026-01-02', '2026-01-02')", "JSON_ARRAY(v->'$[1]', v->'$[0]')"],
  ['JSON', "CONCAT(REPEAT('[', 100), REPEAT(']', 100))", "'[]'"],
  ['JSON', "CONCAT(REPEAT('[', 98), REPEAT(']', 98))", "'[]'"],
  ['DOUBLE', '-1.2345678901234567e-300', '-1.234567890123457e-300'],
  ['DOUBLE', '1.7976931348623157e308', '5e-324'],
  ['GEOMETRY', "ST_GeomFromText('POINT(1 2)')", "ST_GeomFromText('POINT(1 3)')"],
] as const)('a value of %s: %s, then %s', async ([type, value, other]) => {
  await twice(`(id INT PRIMARY KEY, v ${type})`, `VALUES (1, ${value}), (2, NULL)`);
  await session.openView();
  expect(await hashOf('two')).toBe(await hashOf('one'));

  await root.query(`UPDATE two.t SET v = ${other} WHERE id = 1`);
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test('a DECIMAL in a JSON document differs from a DOUBLE with the same text', async () => {
  await twice('(v JSON)', "VALUES (JSON_OBJECT('a', JSON_ARRAY(1.5)))");
  await root.query('DELETE FROM two.t');
  await root.query(`INSERT INTO two.t VALUES ('{"a": [1.5]}')`);
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test('the error value of an ENUM differs from its empty member', async () => {
  await twice("(v ENUM('', 'a'))", "VALUES ('')");
  await root.query("UPDATE IGNORE two.t SET v = 'b'");
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

/** The digests of two tables, as a comparison of nodes would see them on two servers. */
async function digestsOf(one: string, two: string): Promise<readonly unknown[]> {
  await root.query('DROP TABLE IF EXISTS one.t, two.t');
  await root.query(`CREATE TABLE one.t ${one}`);
  await root.query(`CREATE TABLE two.t ${two}`);
  const objects = await session.definitions(
    ['one', 'two'].map((schema) => ({ schema, name: 't' })),
  );
  expect(objects.map(({ digest }) => typeof digest)).toEqual(['string', 'string']);
  return matchDefinitions(objects).texts;
}

test.for(['ENUM', 'SET'])('a value of an %s counts by its text', async (type) => {
  await digestsOf(`(v ${type}('👍', 'no'))`, `(v ${type}('?', 'no'))`);
  for (const schema of ['one', 'two']) await root.query(`INSERT INTO ${schema}.t VALUES (1)`);
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test.for([
  "(v ENUM('it''s', 'a,b', '#'))",
  "(v SET('no', '#'))",
  `(v SET(${Array.from({ length: 63 }, (_, position) => `'m${position}'`).join()}, '#') NOT NULL)`,
  "(id INT PRIMARY KEY, v ENUM('#') CHARSET utf16 INVISIBLE) PARTITION BY HASH (id)",
  `(v ENUM(${Array.from({ length: 1200 }, (_, position) => `'${position}'`).join()}, '#'))`,
])('an emoji in a member counts, although MySQL shows a question mark: %#', expectEmojiToCount);

test.for([
  "(v VARCHAR(9) DEFAULT '#')",
  "(v VARCHAR(9) DEFAULT ('#'))",
  "(v VARCHAR(9), w TEXT AS (CONCAT(v, '#')))",
  "(v VARCHAR(9), CHECK (v <> '#'))",
])('an emoji in a definition counts, although MySQL shows a question mark: %#', expectEmojiToCount);

async function expectEmojiToCount(text: string) {
  const [one, same] = await digestsOf(text.replace('#', '👍'), text.replace('#', '👍'));
  const [, other] = await digestsOf('(v INT)', text.replace('#', '👎'));
  expect(same).toBe(one);
  expect(other).not.toBe(one);
}

test.for([
  ['FLOAT', ''],
  ['FLOAT NOT NULL', ''],
  ['FLOAT NOT NULL', 'SELECT 1 AS n'],
] as const)('all digits of the default of a %s count: %s', async ([type, rows]) => {
  const table = (value: string): string => `(v ${type} DEFAULT ${value}) ${rows}`;
  const [one, same] = await digestsOf(table('1.2345678'), table('1.23456780001'));
  const [, other] = await digestsOf(table('1.2345678'), table('1.23457'));
  expect(same).toBe(one);
  expect(other).not.toBe(one);
});

test('a node that cannot read exact values is compared without them', async () => {
  await digestsOf('(v FLOAT DEFAULT 1.2345678)', '(v INT)');
  const [exact] = await session.definitions([{ schema: 'one', name: 't' }]);
  const [plain] = await session.current((ask) =>
    readDefinitions(ask, [{ schema: 'one', name: 't' }]),
  );
  expect(plain?.canonical?.exact).toBeUndefined();
  expect(plain?.digest).toBe(exact?.digest);
  expect(new Set(matchDefinitions([exact, plain]).texts).size).toBe(1);
});

test('a definition names the objects on which its text depends', async () => {
  for (const sql of [
    'CREATE DATABASE deps',
    'CREATE TABLE one.`pa``rent` (id INT PRIMARY KEY)',
    'CREATE TABLE deps.own (id INT PRIMARY KEY)',
    `CREATE TABLE deps.child (a INT, b INT, FOREIGN KEY (a) REFERENCES one.\`pa\`\`rent\` (id),
       FOREIGN KEY (b) REFERENCES deps.own (id)) TABLESPACE shared`,
    'CREATE TRIGGER deps.Audit BEFORE INSERT ON deps.child FOR EACH ROW DO 1',
    'CREATE FUNCTION deps.f() RETURNS INT DETERMINISTIC RETURN 1',
    'CREATE VIEW deps.inner_view AS SELECT id, deps.f() AS f FROM deps.own',
    'CREATE VIEW deps.outer_view AS SELECT id FROM deps.inner_view',
  ])
    await root.query(sql);

  const objects = await session.definitions([{ schema: 'deps', name: null }]);
  await root.query('DROP DATABASE deps');
  await root.query('DROP TABLE one.`pa``rent`');

  const found = objects.map(({ name, dependencies }) => [
    name,
    dependencies?.map(({ schema, name: other }) => `${schema}.${other}`).sort(),
  ]);
  expect(Object.fromEntries(found)).toMatchObject({
    own: ['deps.'],
    child: ['.shared', 'deps.', 'deps.own', 'one.pa`rent'],
    Audit: ['deps.', 'deps.child'],
    outer_view: ['deps.', 'deps.f', 'deps.inner_view', 'deps.own'],
  });
});

test('a default that CREATE TABLE … SELECT has copied equals one that was written out', async () => {
  const columns = "(v TEXT DEFAULT ('x'), w INT COMMENT 'why?')";
  await root.query(`CREATE TABLE one.original ${columns}`);
  const [copied, written] = await digestsOf('SELECT * FROM one.original', columns);
  const [, other] = await digestsOf('(v INT)', columns.replace("'x'", "'y'"));
  await root.query('DROP TABLE one.original');
  expect(written).toBe(copied);
  expect(other).not.toBe(copied);
});

test.for([
  ['(v INT)', '(v INT NOT NULL)'],
  ['(v INT)', '(v INT DEFAULT 0)'],
  ['(v CHAR(4))', "(v CHAR(4) DEFAULT 'NULL')"],
  ["(v CHAR(4) DEFAULT 'who?')", "(v CHAR(4) DEFAULT 'how?')"],
  ["(v CHAR(9) DEFAULT 'utf8')", "(v CHAR(9) DEFAULT 'utf8mb3')"],
  ["(v INT COMMENT 'a DEFAULT NULL')", "(v INT COMMENT 'a')"],
  ['(v TEXT CHARSET utf8mb3)', '(v TEXT CHARSET utf8mb4)'],
  ['(v INT, w INT AS ((v + 1) * 2))', '(v INT, w INT AS (v + 1 * 2))'],
  ["(v TEXT, CHECK (v <> _latin1'é'))", "(v TEXT, CHECK (v <> 'é'))"],
] as const)('the definitions %s and %s differ', async ([one, two]) => {
  expect(new Set(await digestsOf(one, two)).size).toBe(2);
});

test('the collation of a column counts, and its spelling does not', async () => {
  const table = (collation: string): string =>
    `(v VARCHAR(9) ${collation}, e ENUM('a)', 'b') ${collation}) COLLATE utf8mb4_unicode_ci`;
  const [implied, named] = await digestsOf(table(''), table('COLLATE utf8mb4_unicode_ci'));
  const [, other] = await digestsOf(table(''), table('COLLATE utf8mb4_bin'));
  expect(named).toBe(implied);
  expect(other).not.toBe(implied);
});

test('a plain connection gets the same checksum, whatever its session has set', async () => {
  await twice('(c CHAR(9), at TIMESTAMP)', "VALUES ('a', '2026-01-02 03:04:05')");
  const plain = await mysql.connect();
  await plain.query("SET time_zone = '+05:00', sql_mode = 'ANSI,PAD_CHAR_TO_FULL_LENGTH'");
  const ask = async (sql: string): Promise<RowDataPacket[]> =>
    (await plain.query<RowDataPacket[]>(sql))[0];
  await session.openView();
  expect(await checksumTable(ask, { schema: 'one', name: 't' })).toEqual({
    rows: 1,
    text: await hashOf('two'),
  });
});

test('moving text from one column to the next changes the hash', async () => {
  await twice('(a VARCHAR(9), b VARCHAR(9), PRIMARY KEY (a, b))', "VALUES ('x,', 'y')");
  await root.query("UPDATE two.t SET a = 'x', b = ',y'");
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test('duplicate rows count in a table without a key', async () => {
  await root.query('SET SESSION sql_generate_invisible_primary_key = OFF');
  await twice('(v INT)', 'VALUES (1), (1), (2)');
  await root.query('DELETE FROM two.t');
  await root.query('INSERT INTO two.t VALUES (3), (3), (2)');
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test('invisible, generated and hidden key columns count', async () => {
  await root.query('SET SESSION sql_generate_invisible_primary_key = ON');
  await twice('(v INT, w INT AS (v + 1) STORED, x INT INVISIBLE DEFAULT 5)', '(v) VALUES (1)');
  await root.query('SET SESSION sql_generate_invisible_primary_key = OFF');
  await session.openView();
  expect(await hashOf('two')).toBe(await hashOf('one'));
  await root.query('UPDATE two.t SET my_row_id = 9');
  await session.openView();
  expect(await hashOf('two')).not.toBe(await hashOf('one'));
});

test.for([
  ['(id INT, PRIMARY KEY (id))', 'i'],
  ['(id VARCHAR(20), PRIMARY KEY (id))', "CONCAT(IF(i % 2, 'Ä', 'z'), i)"],
  ['(id VARBINARY(20), PRIMARY KEY (id))', 'UNHEX(HEX(i * 7))'],
  ['(id INT, PRIMARY KEY (id DESC))', 'i'],
  ['(id DATETIME, PRIMARY KEY (id))', "'2026-01-01' + INTERVAL i MINUTE"],
  ['(id INT, PRIMARY KEY (id)) PARTITION BY HASH (id) PARTITIONS 5', 'i'],
  ['(id INT, `ma``ß` INT DEFAULT 3, PRIMARY KEY (`ma``ß`, id))', 'i'],
] as const)('the ranges of a table cover each row exactly once: %s', async ([definition, key]) => {
  await root.query('DROP TABLE IF EXISTS one.t');
  await root.query(`CREATE TABLE one.t ${definition}`);
  await root.query(`INSERT INTO one.t (id)
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) SELECT ${key} FROM n`);
  await session.openView();
  const table = { schema: 'one', name: 't' };
  const counts: number[] = [];
  let after: Key | null = null;
  do {
    const { key: upTo } = await session.nextKey(table, after, 30);
    counts.push((await session.hash(table, { after, upTo })).rows);
    after = upTo;
  } while (after !== null);
  expect(counts).toEqual([30, 30, 30, 10]);
});

test('DDL waits for at most one query, and the changed table is not reported as equal', async () => {
  await twice('(id INT PRIMARY KEY, v INT)', 'VALUES (1, 1)');
  await session.openView();
  await hashOf('one');
  await root.query('SET SESSION lock_wait_timeout = 5');
  await root.query('ALTER TABLE one.t ADD w INT');
  await expect(hashOf('one')).rejects.toMatchObject({ kind: 'moment' });
});

test('a long query gives way to a session that waits for its table', async () => {
  const rows = Array.from({ length: 5000 }, () => "('0123456789')");
  await root.query('CREATE TABLE one.slow (v CHAR(10))');
  await root.query(`INSERT INTO one.slow (v) VALUES ${rows.join()}`);
  // Each row takes milliseconds to read, but no space. An insert would take as long.
  const slow = 'w CHAR(128) AS (SHA2(REPEAT(v, 1000000), 512)) VIRTUAL';
  await root.query(`ALTER TABLE one.slow ADD ${slow}`);
  await session.openView();
  const answer = session.hash({ schema: 'one', name: 'slow' }, whole);
  const outcome = expect(answer).rejects.toMatchObject({ kind: 'moment' });
  await eventually(async () => {
    const [sessions] = await root.query<RowDataPacket[]>('SHOW PROCESSLIST');
    return sessions.some(({ Info }) => String(Info).includes('row_count')) ? true : null;
  }, 'the table is being read');
  await root.query('ALTER TABLE one.slow ADD x INT');
  await outcome;
});

const plain = '(id INT PRIMARY KEY, v VARCHAR(9))';
const ranges = `${plain} PARTITION BY RANGE (id) (PARTITION P0 VALUES LESS THAN (5), PARTITION p1 VALUES LESS THAN (10))`;

test.for([
  [plain, "COMMENT 'x'", []],
  [plain, 'ADD w INT DEFAULT 7', []],
  [plain, 'ADD w INT AS (id + 1) VIRTUAL', []],
  [plain, 'ADD INDEX (v)', []],
  [plain, 'MODIFY v VARCHAR(20)', []],
  [plain, 'DROP v', []],
  [plain, 'ADD w INT AS (id + 1) STORED', 'all'],
  [plain, 'MODIFY v INT', 'all'],
  [plain, 'FORCE', 'all'],
  [`${plain} TABLESPACE shared`, "COMMENT 'x'", []],
  [`${plain} TABLESPACE shared`, 'MODIFY v INT', 'all'],
  [ranges, 'ADD w INT', []],
  [ranges, 'ADD PARTITION (PARTITION p2 VALUES LESS THAN (15))', ['p2']],
  [ranges, 'REBUILD PARTITION P0', ['P0']],
  [ranges, 'MODIFY v INT', 'all'],
] as const)(
  'the server reports what was rewritten of %s by %s',
  async ([definition, change, expected]) => {
    // In a shared tablespace, a table with such a name always counts as rewritten.
    const table = { schema: 'one', name: definition.endsWith('shared') ? 't' : 'Größe-1' };
    const name = `one.\`${table.name}\``;
    let index = 1;
    const ages = new TablespaceAges({ connect, lastIndex: () => index });
    const rewrittenAfter = (after: number): Promise<unknown> =>
      session.current(async (ask) => (await ages.rewrittenAfter(after, [table], ask))[0]);
    await ages.takeInventory();
    await root.query(`DROP TABLE IF EXISTS ${name}`);
    await root.query(`CREATE TABLE ${name} ${definition}`);
    await root.query(`INSERT INTO ${name} VALUES (1, '1'), (7, '7')`);
    index = 2;
    expect(await rewrittenAfter(1)).toBe('all');

    await root.query(`ALTER TABLE ${name} ${change}`);
    index = 3;

    expect(await rewrittenAfter(2)).toEqual(expected);
    // A server that has started since then cannot tell.
    await ages.takeInventory();
    expect(await rewrittenAfter(2)).toBeUndefined();
  },
);

test.for([
  ['CREATE TABLE one.`a b``c` (id INT)', 'a b`c'],
  ['CREATE VIEW one.Größe AS SELECT 1', 'Größe'],
  ['CREATE PROCEDURE one.MixedCase() SELECT 1', 'MixedCase'],
  ['CREATE TABLE /*!80000one.versioned*/ (id INT)', 'versioned'],
] as const)('an object is looked up by the names in %s', async ([text, name]) => {
  await root.query(text);
  const { definitions } = scopeOf({ schema: '', text, hasUndecoded: false, isCut: false });

  expect(await session.list([], definitions)).toContainEqual(expect.objectContaining({ name }));
});
