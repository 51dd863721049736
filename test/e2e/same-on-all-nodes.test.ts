import type { ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { until } from '../support/eventually.ts';
import { connectRoot } from '../support/root-connection.ts';
import { triedSessionVariables } from '../support/session-variables.ts';

// Covers each row of docs/concepts/replica-consistency.md, which lists what the binlog does not
// carry. Either all nodes get the same result, or the statement is refused. One cluster runs each
// case in its own schema, and is compared once.

interface Row {
  readonly name: string;
  /** After `prepared:` a statement goes by the binary protocol; after `!` it must fail. */
  readonly sql: readonly string[];
  /** The rows of the last statement. */
  readonly gives?: readonly (readonly unknown[])[];
  /** Options of the driver. */
  readonly login?: ConnectionOptions;
  /** How the last statement is refused; left out when it is carried out. */
  readonly refused?: RegExp;
}

const wideTable = Array.from({ length: 190 }, (_, at) => `c${at} VARCHAR(60) NOT NULL`).join(', ');
const days = [
  'CREATE TABLE days (id INT PRIMARY KEY, d DATETIME, n INT)',
  "INSERT INTO days VALUES (1, '2024-01-01 10:00', 1), (2, '2023-12-31', 7), (3, '2021-01-03', 3)",
];

const phpMyAdmin = [
  'CREATE TABLE dump (id INT NOT NULL, v VARCHAR(9)) ENGINE=InnoDB DEFAULT CHARSET=latin1',
  "INSERT INTO dump VALUES (2, 'b'), (1, 'a')",
  'ALTER TABLE dump\n  ADD PRIMARY KEY (id),\n  ADD KEY v (v)',
  'ALTER TABLE dump MODIFY id INT NOT NULL AUTO_INCREMENT, AUTO_INCREMENT=3',
  "INSERT INTO dump (v) VALUES ('c')",
];
const keyless = 'CREATE TABLE t (v INT); INSERT INTO t VALUES (3), (1), (2)';
/** After a delete, the node no longer knows the order of the rows on other servers. */
const disorder = 'INSERT INTO t (v) VALUES (0); DELETE FROM t WHERE v = 0';
const invisiblyKeyed = [
  'SET sql_generate_invisible_primary_key = ON',
  keyless,
  'SET sql_generate_invisible_primary_key = OFF',
];
const addId = 'ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY';
const numbering = [
  ['as text', [addId]],
  ['prepared', [`prepared:${addId}`]],
  ['among other statements', [`DO 1; /* key */ ${addId}; DO 2`]],
  ['in a transaction', ['BEGIN', 'SELECT 1 FROM t', addId]],
] as const;
const sorted = [1, 2, 3].map((id) => [id, id]);
const sevenths = 'CREATE TABLE t (a INT, b DECIMAL(30, 20) AS (a / 7) STORED)';
const hiddenSetting = [
  "SELECT 'SET div_precision_increment = 20' INTO @sql",
  'PREPARE s FROM @sql',
  'EXECUTE s',
];
const generatedUnder = [
  ["time_zone = '+05:00'", 'CAST(ts AS DATETIME)'],
  ["lc_time_names = 'de_DE'", "DATE_FORMAT(ts, '%M')"],
  ["sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'", "CONCAT(c, '.')"],
] as const;

const rows: readonly Row[] = [
  // Keys.
  ...numbering.map(([name, sql]) => ({
    name: `rows without a key are numbered in their sort order: ${name}`,
    sql: [keyless, disorder, ...sql, 'SELECT id, v FROM t ORDER BY id'],
    gives: sorted,
  })),
  ...numbering.map(([name, sql]) => ({
    name: `rows that one session has inserted keep their order: ${name}`,
    sql: [keyless, ...sql, 'SELECT v FROM t ORDER BY id'],
    gives: [[3], [1], [2]],
  })),
  {
    name: 'the rows of a table of many pages are numbered in their sort order',
    sql: [
      'CREATE TABLE t (v INT, note CHAR(200))',
      `INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 70)
       SELECT 70 * (a.i - 1) + b.i, '' FROM n AS a, n AS b`,
      disorder,
      addId,
      'SELECT COUNT(*), COUNT(NULLIF(id, v)) FROM t',
    ],
    gives: [[4900, 0]],
  },
  {
    name: 'a syntax error in such a statement leaves the transaction open',
    sql: [
      keyless,
      'BEGIN',
      'DELETE FROM t WHERE v = 3',
      '!ALTER TABLE t ADD id SERIAL oops',
      'ROLLBACK',
      'SELECT v FROM t',
    ],
    gives: [[3], [1], [2]],
  },
  {
    name: 'such a statement keeps the table locks of its session',
    sql: [keyless, 'CREATE TABLE u (v INT)', 'LOCK TABLES t WRITE', addId, 'SELECT * FROM u'],
    refused: /'u' was not locked/,
  },
  {
    name: 'such a statement that fails leaves no lock behind',
    sql: [
      keyless,
      'CREATE TABLE u (v INT)',
      '!ALTER TABLE t ADD v SERIAL',
      'SELECT COUNT(*) FROM u',
    ],
    gives: [[0]],
  },
  {
    name: 'rows are numbered from a counter that a failed insert has advanced',
    sql: [
      'CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, mail VARCHAR(20) UNIQUE)',
      ...['a', 'b', 'c'].map((mail) => `INSERT INTO t (mail) VALUES ('${mail}')`),
      "!INSERT INTO t (mail) VALUES ('a')",
      'ALTER TABLE t MODIFY id INT NOT NULL, DROP PRIMARY KEY, ADD nid BIGINT AUTO_INCREMENT PRIMARY KEY',
      'DELETE FROM t WHERE nid = 5',
      'SELECT nid, mail FROM t ORDER BY nid',
    ],
    gives: [
      [6, 'b'],
      [7, 'c'],
    ],
  },
  {
    name: 'rows are numbered from the counter under the SQL mode ANSI too, which stays set',
    sql: [
      "SET sql_mode = 'ANSI'",
      'CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO t VALUES (7)',
      'ALTER TABLE "t" MODIFY id INT NOT NULL, DROP PRIMARY KEY, ADD nid SERIAL',
      "SELECT nid, FIND_IN_SET('ANSI', @@sql_mode) > 0 FROM t",
    ],
    gives: [[8, 1]],
  },
  {
    name: 'the counter goes on after the last row that was numbered',
    sql: [
      // MySQL reserves numbers by its estimate of the rows, which a background thread may change.
      'CREATE TABLE t (a INT, id INT AUTO_INCREMENT PRIMARY KEY) STATS_AUTO_RECALC = 0',
      'INSERT INTO t (a) VALUES (4), (3)',
      'INSERT INTO t (a) VALUES (6), (5)',
      'ALTER TABLE t MODIFY id INT NOT NULL, DROP PRIMARY KEY, ADD nid SERIAL',
      'INSERT INTO t (a, id) VALUES (1, 1)',
      'SELECT LAST_INSERT_ID()',
    ],
    gives: [[9]],
  },
  { name: 'rows numbered beside a key', sql: [...days, 'ALTER TABLE days ADD at SERIAL'] },
  {
    name: 'a key given later, as phpMyAdmin does',
    sql: [...phpMyAdmin, 'SELECT id FROM dump ORDER BY id'],
    gives: [[1], [2], [3]],
  },
  {
    name: 'LAST_INSERT_ID() after an insert into a table without a key',
    sql: [
      'CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 500',
      'CREATE TABLE tags (id INT); INSERT INTO orders VALUES ()',
      'INSERT INTO tags VALUES (LAST_INSERT_ID())',
      'INSERT INTO tags VALUES (LAST_INSERT_ID())',
      'SELECT id FROM tags',
    ],
    gives: [[500], [500]],
  },
  {
    name: 'keys are dropped and added in separate statements, prepared or not',
    sql: [
      'CREATE TABLE t (id INT PRIMARY KEY, v INT); INSERT INTO t VALUES (7, 1)',
      'ALTER TABLE t DROP PRIMARY KEY',
      'prepared:ALTER TABLE t ADD PRIMARY KEY (id)',
      'prepared:ALTER TABLE t MODIFY id BIGINT NOT NULL AUTO_INCREMENT',
      'ALTER TABLE t DROP COLUMN id',
      'DO 1; ALTER TABLE t ADD PRIMARY KEY (v)',
      'SELECT * FROM t',
    ],
    gives: [[1]],
  },
  {
    name: 'a partitioned table without a key',
    sql: [
      'CREATE TABLE t (v INT) PARTITION BY HASH (v) PARTITIONS 2',
      'INSERT INTO t VALUES (3), (1), (2)',
      'ALTER TABLE t ADD id INT AUTO_INCREMENT, ADD KEY (id)',
    ],
  },
  {
    name: 'AUTO_INCREMENT under a key that is not unique',
    sql: ['CREATE TABLE t (id INT AUTO_INCREMENT, KEY (id))'],
  },
  { name: 'CREATE TABLE … SELECT', sql: [...days, 'CREATE TABLE copy SELECT * FROM days'] },
  // Tables with an invisible key, as version 0.1.0 made them.
  ...[addId, `prepared:${addId}`, `${addId}; DO 1`].map((sql) => ({
    name: `a new key replaces the invisible one: ${sql}`,
    sql: [...invisiblyKeyed, sql, 'SELECT v, id FROM t ORDER BY id'],
    gives: [
      [3, 1],
      [1, 2],
      [2, 3],
    ],
  })),
  {
    name: 'a key over existing columns replaces the invisible one',
    sql: [...invisiblyKeyed, 'ALTER TABLE t ADD PRIMARY KEY (v)', 'SELECT my_row_id FROM t'],
    refused: /Unknown column 'my_row_id'/,
  },
  {
    name: 'the invisible key stays hidden, and stays if the new key fails',
    sql: [
      ...invisiblyKeyed,
      'INSERT INTO t VALUES (1)',
      '!ALTER TABLE t ADD PRIMARY KEY (v)',
      'SELECT MAX(my_row_id), @@show_gipk_in_create_table_and_information_schema FROM t',
    ],
    gives: [[4, 0]],
  },
  {
    name: 'an invisible key that is dropped for a column of the same kind',
    sql: [...invisiblyKeyed, 'ALTER TABLE t DROP COLUMN my_row_id, ADD id SERIAL'],
  },
  {
    name: 'an ordinary column called my_row_id is never dropped',
    sql: [
      'CREATE TABLE t (my_row_id SERIAL PRIMARY KEY, v INT)',
      'ALTER TABLE t ADD PRIMARY KEY (v)',
    ],
    refused: /Multiple primary key/,
  },
  // Text.
  {
    name: 'emoji in an ENUM',
    sql: [
      "CREATE TABLE t (post INT, vote ENUM('👍', '👎'))",
      "INSERT INTO t VALUES (1, '👎')",
      'SELECT vote FROM t',
    ],
    gives: [['👎']],
  },
  {
    name: 'a default in latin1',
    login: { charset: 'latin1' },
    sql: [
      "CREATE TABLE t (city VARCHAR(9) DEFAULT 'Köln')",
      'INSERT INTO t VALUES ()',
      'SELECT HEX(city) FROM t',
    ],
    gives: [['4BC3B66C6E']],
  },
  {
    name: 'a name in a procedure that is also a statement',
    sql: [
      'CREATE TABLE dev (id INT, restart INT)',
      'CREATE PROCEDURE p() SELECT CASE WHEN id > 0 THEN restart ELSE 0 END FROM dev',
    ],
  },
  {
    name: 'Shift-JIS, chosen at the login',
    login: { charset: 'sjis_japanese_ci' },
    sql: ["SELECT HEX('表'), 'step 1; restart the printer'"],
    gives: [['955C', 'step 1; restart the printer']],
  },
  {
    name: 'Shift-JIS, chosen where only the server sees it, for a client without session tracking',
    login: { charset: 'latin1', flags: ['-SESSION_TRACK'] },
    sql: [
      "SET @c = 'sjis'",
      'SET character_set_client = @c, character_set_connection = @c',
      "SELECT HEX('\x95\\'), 'step 1; restart the printer'",
    ],
    gives: [['955C', 'step 1; restart the printer']],
  },
  {
    name: 'temporary tables of other engines',
    sql: [
      'CREATE PROCEDURE p() BEGIN CREATE TEMPORARY TABLE a (v INT) ENGINE HEAP; END',
      'CALL p()',
      "prepared:CREATE TEMPORARY TABLE b (engine INT) ENGINE = 'MyISAM'",
      'CREATE TEMPORARY TABLE c ENGINE=MEMORY SELECT 1 AS engine',
      'SELECT COUNT(*) FROM a, b, c',
    ],
    gives: [[0]],
  },
  {
    name: 'permanent tables of other engines',
    sql: [
      'CREATE TABLE t (v INT) ENGINE = MEMORY',
      'CREATE TABLE u (g INT, id INT AUTO_INCREMENT, KEY (id, g)) ENGINE = MyISAM ROW_FORMAT = FIXED',
      'INSERT INTO t VALUES (2), (1)',
      'ALTER TABLE t ADD id SERIAL, ENGINE = MyISAM',
      "SET sql_mode = '', @sql = 'CREATE TABLE dynamic (v INT) ENGINE = MyISAM'",
      'PREPARE s FROM @sql; EXECUTE s',
      'SELECT DISTINCT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()',
    ],
    gives: [['InnoDB']],
  },
  {
    name: 'an engine that stores no rows',
    sql: ['CREATE TABLE t (v INT) ENGINE = BLACKHOLE'],
    refused: /BLACKHOLE is disabled/,
  },
  // Settings of a session.
  {
    name: 'default_week_format',
    sql: [...days, 'SET default_week_format = 3', 'ALTER TABLE days ADD w INT AS (WEEK(d)) STORED'],
    refused: /default_week_format.*WEEK\(day, 3\)/,
  },
  {
    name: 'div_precision_increment',
    sql: ['SET div_precision_increment = 12'],
    refused: /CAST\(a AS DECIMAL/,
  },
  {
    name: 'div_precision_increment in a hint',
    sql: [sevenths, 'INSERT /*+ SET_VAR(div_precision_increment = 20) */ INTO t (a) VALUES (1)'],
    refused: /CAST\(a AS DECIMAL/,
  },
  {
    name: 'div_precision_increment in SQL that the server puts together',
    sql: [sevenths, ...hiddenSetting, 'INSERT INTO t (a) VALUES (1)'],
    refused: /run SET div_precision_increment = DEFAULT first/,
  },
  {
    name: 'such a setting, taken back',
    sql: [
      sevenths,
      ...hiddenSetting,
      'SET div_precision_increment = DEFAULT',
      'INSERT INTO t (a) VALUES (1)',
    ],
  },
  ...generatedUnder.map(([setting, column]) => ({
    name: `a generated column under ${setting}`,
    sql: [
      `CREATE TABLE t (ts TIMESTAMP, c CHAR(5), s VARCHAR(40) AS (${column}) STORED, v VARCHAR(40) AS (${column}), KEY (v))`,
      `SET ${setting}`,
      "INSERT INTO t (ts, c) VALUES ('2024-05-01 01:00', 'a'), ('2024-05-01 02:00', 'b')",
      "UPDATE t SET ts = ts + INTERVAL 1 HOUR WHERE c LIKE 'b%'",
    ],
  })),
  {
    name: 'block_encryption_mode in a generated column',
    sql: ["CREATE TABLE t (id INT PRIMARY KEY, e BLOB AS (AES_ENCRYPT(id, 'k')) STORED)"],
    refused: /ordinary column/,
  },
  {
    name: 'block_encryption_mode in rows',
    sql: [
      "SET block_encryption_mode = 'aes-256-ecb'",
      'CREATE TABLE t (id INT PRIMARY KEY, e VARBINARY(99))',
      "INSERT INTO t VALUES (1, AES_ENCRYPT('a', 'k'))",
      "CREATE TABLE u SELECT id, AES_ENCRYPT('b', 'k') AS e FROM t",
    ],
  },
  {
    name: 'innodb_ft_enable_stopword',
    sql: ['SET innodb_ft_enable_stopword = OFF'],
    refused: /mysql\.options/,
  },
  {
    name: 'innodb_ft_user_stopword_table',
    sql: ["SET innodb_ft_user_stopword_table = 'a/b'"],
    refused: /mysql\.options/,
  },
  {
    name: 'innodb_strict_mode',
    sql: [
      'SET innodb_strict_mode = OFF',
      `CREATE TABLE wide (${wideTable}) CHARACTER SET latin1 ROW_FORMAT = COMPACT`,
    ],
  },
  {
    name: 'sql_mode ANSI',
    sql: [
      `/* app */ SET sql_mode = 'ANSI'; CREATE TABLE "t" (v CHAR(5)) CHARSET latin1 ROW_FORMAT = COMPACT`,
      "INSERT INTO t VALUES ('ä')",
      "SELECT v, FIND_IN_SET('ANSI', @@sql_mode) > 0 FROM t",
    ],
    gives: [['ä', 1]],
  },
  {
    name: 'restrict_fk_on_non_standard_key',
    sql: [
      'CREATE TABLE p (id INT PRIMARY KEY, k INT, KEY (k))',
      'SET restrict_fk_on_non_standard_key = OFF',
      'CREATE TABLE c (id INT PRIMARY KEY, k INT, FOREIGN KEY (k) REFERENCES p (k))',
    ],
  },
  {
    name: 'time_zone SYSTEM',
    sql: [...days, "SET time_zone = 'SYSTEM'", 'ALTER TABLE days MODIFY d TIMESTAMP'],
  },
  {
    name: 'the settings that a binlog carries',
    sql: [
      ...days,
      "SET time_zone = '+05:00', lc_time_names = 'de_DE', collation_connection = utf8mb4_bin, explicit_defaults_for_timestamp = OFF, default_collation_for_utf8mb4 = utf8mb4_general_ci, timestamp = 1000000, sql_require_primary_key = ON",
      "ALTER TABLE days MODIFY d TIMESTAMP, ADD m VARCHAR(20) DEFAULT (MONTHNAME('2024-05-01')), ADD c CHAR(5) CHARACTER SET utf8mb4, ADD s DATETIME DEFAULT CURRENT_TIMESTAMP",
    ],
  },
  // Functions.
  {
    name: 'a function whose value is random',
    sql: [...days, 'ALTER TABLE days ADD u CHAR(36) DEFAULT (UUID())'],
    refused: /unsafe/,
  },
  {
    name: 'a function whose value is of the session',
    sql: [...days, 'ALTER TABLE days ADD r VARCHAR(99) DEFAULT (CURRENT_ROLE())'],
    refused: /another one on each node/,
  },
  {
    name: 'MD5() and SHA1()',
    sql: [
      "CREATE VIEW hashes AS SELECT MD5('a') AS m, SHA1('a') AS s",
      'CREATE TABLE kept (m CHAR(32), s CHAR(40))',
      'INSERT INTO kept SELECT m, s FROM hashes',
    ],
  },
  // What is loaded, and files.
  {
    name: 'an account of a plugin that MySQL ships',
    sql: ["CREATE USER owner@'%' IDENTIFIED WITH mysql_no_login"],
  },
  {
    name: 'a file at a place of its own',
    sql: ["CREATE TABLE t (id INT PRIMARY KEY) DATA DIRECTORY = '/tmp'"],
    refused: /DATA DIRECTORY/i,
  },
  {
    name: 'a tablespace at a place of its own',
    sql: ["CREATE TABLESPACE far ADD DATAFILE '/tmp/far.ibd'"],
    refused: /bare name/,
  },
  {
    name: 'a tablespace in the data directory',
    sql: [
      "CREATE TABLESPACE own ADD DATAFILE 'own.ibd'",
      'CREATE TABLE t (id INT PRIMARY KEY) TABLESPACE own',
    ],
  },
];

const schemaOf = (at: number): string => `same${at}`;

let cluster: BinraftCluster;
const errors = new Map<string, string>();
const results = new Map<string, unknown>();
/** The contents of each schema, by node. */
const contents = new Map<string, ReadonlyMap<string, string>>();

beforeAll(async () => {
  cluster = await BinraftCluster.start({
    basePort: basePortOf('same-on-all-nodes'),
    isPatient: true,
  });
  const leader = await cluster.leader();
  {
    await using root = await connectRoot(cluster.node(leader.node));
    await root.query("CREATE USER dba IDENTIFIED BY 'all'");
    await root.query('GRANT ALL ON *.* TO dba WITH GRANT OPTION');
  }
  await numberCrowd(leader.ports.readWrite);
  // A forwarded session passes the guard of two nodes.
  const follower = cluster.nodes.find(({ id }) => id !== leader.node);
  for (const [at, row] of rows.entries())
    await run(row, schemaOf(at), follower?.readWritePort ?? 0);
  await cluster.settled();
  for (const node of cluster.nodes) contents.set(node.id, await contentsOf(node));
}, 400_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

describe('what the binlog does not carry', () => {
  test.each(rows.map((row, at) => ({ ...row, at })))('$name', ({ name, refused, gives, at }) => {
    const error = errors.get(name) ?? '';
    const [first, ...others] = cluster.nodes.map(({ id }) => contents.get(id)?.get(schemaOf(at)));

    if (refused === undefined) expect(error).toBe('');
    else expect(error).toMatch(refused);
    if (gives !== undefined) expect(results.get(name)).toEqual(gives);
    for (const other of others) expect(other).toBe(first);
  });
});

test('rows are numbered alike on all nodes while many sessions insert', () => {
  const [first, ...others] = cluster.nodes.map(({ id }) => contents.get(id)?.get('crowd'));

  expect(first).toContain('PRIMARY KEY (`id`)');
  for (const other of others) expect(other).toBe(first);
});

test('a prepared statement that numbers rows is executed as prepared, without warnings', async () => {
  await using app = await connectApp(cluster, (await cluster.leader()).ports.readWrite);
  await app.query(`CREATE DATABASE warned; USE warned; ${keyless}`);

  const [result] = await app.execute(`${addId}, COMMENT '👍'`);

  expect(result).toMatchObject({ warningStatus: 0 });
});

test('none of these cases needed a repair of a replica', () => {
  const events = cluster.nodes.flatMap(({ id }) => cluster.logOf(id));
  expect(events.filter((event) => /condemn|rebuild/.test(JSON.stringify(event)))).toEqual([]);
});

test('a grant on an escaped database name gives access, and one on a pattern is refused', async () => {
  const { node: leader } = await cluster.leader();
  const port = cluster.nodes.find(({ id }) => id !== leader)?.readWritePort ?? 0;
  const login = { host: '127.0.0.1', port, password: 'all' };
  await using dba = await createConnection({ ...login, user: 'dba' });
  await dba.query("CREATE USER xdev IDENTIFIED BY 'all'");
  for (const [database, written] of [
    ['x_dev', 'x\\_dev'],
    ['100%', '100\\%'],
  ] as const) {
    await dba.query(`CREATE DATABASE \`${database}\``);
    await dba.execute(`GRANT SELECT ON \`${written}\`.* TO xdev`);
    await (await createConnection({ ...login, user: 'xdev', database })).end();
    await dba.query(`REVOKE SELECT ON \`${written}\`.* FROM xdev`);
    await expect(createConnection({ ...login, user: 'xdev', database })).rejects.toMatchObject({
      errno: 1044,
    });
  }
  await expect(dba.query('GRANT SELECT ON `x%`.* TO xdev')).rejects.toThrow('would have no effect');
});

test('every session variable of this MySQL has been examined', async () => {
  await using root = await connectRoot(cluster.node('n1'));
  const [found] = await root.query<RowDataPacket[]>(
    'SELECT variable_name AS name FROM performance_schema.variables_by_thread WHERE thread_id = PS_CURRENT_THREAD_ID()',
  );

  expect(found.length).toBeGreaterThan(100);
  expect(found.map(({ name }) => name).filter((name) => !triedSessionVariables.has(name))).toEqual(
    [],
  );
});

/** Followers apply in parallel what came in parallel, so that rows without a key get any order. */
async function numberCrowd(port: number): Promise<void> {
  await using app = await connectApp(cluster, port);
  await app.query('CREATE DATABASE crowd; CREATE TABLE crowd.t (who INT, n INT)');
  let inserted = 0;
  let isNumbered = false;
  const writers = Array.from({ length: 8 }, async (_, who) => {
    await using writer = await connectApp(cluster, port);
    for (let n = 0; !isNumbered; n += 1) {
      await writer.query('INSERT INTO crowd.t (who, n) VALUES (?, ?), (?, ?)', [who, n, who, -n]);
      inserted += 1;
    }
  });
  await until(() => inserted >= 160, 'the table has rows');
  await app
    .query('ALTER TABLE crowd.t ADD COLUMN id INT AUTO_INCREMENT PRIMARY KEY')
    .finally(() => {
      isNumbered = true;
    });
  await Promise.all(writers);
}

async function run(row: Row, schema: string, port: number): Promise<void> {
  const session = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'dba',
    password: 'all',
    multipleStatements: true,
    rowsAsArray: true,
    ...row.login,
  });
  try {
    await session.query(`CREATE DATABASE ${schema} CHARSET utf8mb4`);
    await session.changeUser({ database: schema });
    for (const sql of row.sql) {
      if (sql.startsWith('!')) await expect(session.query(sql.slice(1))).rejects.toThrow();
      else if (sql.startsWith('prepared:')) await session.execute(sql.slice('prepared:'.length));
      else results.set(row.name, (await session.query(sql))[0]);
    }
  } catch (thrown) {
    errors.set(row.name, String(thrown));
  } finally {
    session.destroy();
  }
}

/** Definitions and rows of all tables, by schema. */
async function contentsOf(node: TestNode): Promise<ReadonlyMap<string, string>> {
  await using root = await connectRoot(node);
  await root.query('SET show_gipk_in_create_table_and_information_schema = ON');
  await root.query('SET group_concat_max_len = 1000000');
  const [tables] = await root.query<RowDataPacket[]>(
    `SELECT table_schema AS \`schema\`, table_name AS name, GROUP_CONCAT(CONCAT('\`', column_name, '\`') ORDER BY ordinal_position) AS columns
     FROM information_schema.columns WHERE table_schema = 'crowd' OR table_schema LIKE 'same%' GROUP BY 1, 2 ORDER BY 1, 2`,
  );
  const found = new Map<string, string>();
  for (const { schema, name, columns } of tables) {
    const [[definition]] = await root.query<RowDataPacket[]>(
      `SHOW CREATE TABLE ${schema}.\`${name}\``,
    );
    const [held] = await root.query<RowDataPacket[]>(
      `SELECT ${columns} FROM ${schema}.\`${name}\` ORDER BY ${columns}`,
    );
    const text = JSON.stringify([definition, held]).replace(/ AUTO_INCREMENT=\d+/, '');
    found.set(schema, `${found.get(schema) ?? ''}${text}\n`);
  }
  return found;
}
