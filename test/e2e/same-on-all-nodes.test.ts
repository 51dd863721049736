import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster, type TestNode } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { connectRoot } from '../support/root-connection.ts';
import { triedSessionVariables } from '../support/session-variables.ts';

// What the binlog does not carry, each row of docs/concepts/replica-consistency.md: all nodes do
// the same, or the statement is refused. One cluster runs all rows, each in a schema of its own,
// and is compared once.

interface Row {
  readonly name: string;
  readonly sql: readonly string[];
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

const rows: readonly Row[] = [
  // Tables without a key.
  {
    name: 'rows numbered by a new key',
    sql: [keyless, 'ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY'],
  },
  {
    name: 'rows numbered beside a key',
    sql: [...days, 'ALTER TABLE days ADD at SERIAL'],
  },
  { name: 'a key given later, as phpMyAdmin does', sql: phpMyAdmin },
  {
    name: 'an invisible key that is dropped for a column of the same kind',
    sql: [keyless, 'ALTER TABLE t DROP COLUMN my_row_id, ADD id SERIAL'],
  },
  {
    name: 'rows of a table from before, which has no key at all, numbered',
    sql: [
      'INSERT INTO old.t VALUES (3), (1), (2)',
      'ALTER TABLE old.t ADD id INT AUTO_INCREMENT PRIMARY KEY',
    ],
    refused: /no order that all nodes share.*INSERT … SELECT/,
  },
  {
    name: 'such a table given a key of its own columns',
    sql: ['INSERT INTO old.u VALUES (3), (1), (2)', 'ALTER TABLE old.u ADD PRIMARY KEY (v)'],
  },
  {
    name: 'a partitioned table without a key',
    sql: ['CREATE TABLE parts (d INT) PARTITION BY HASH (d) PARTITIONS 2'],
    refused: /invisible primary key for the partitioned/,
  },
  {
    name: 'a partitioned table with a unique key',
    sql: ['CREATE TABLE parts (d INT NOT NULL UNIQUE) PARTITION BY HASH (d) PARTITIONS 2'],
  },
  {
    name: 'AUTO_INCREMENT under a key that is not unique',
    sql: ['CREATE TABLE t (id INT AUTO_INCREMENT, KEY (id))'],
    refused: /Auto-increment column already exists/,
  },
  { name: 'AUTO_INCREMENT under a unique key', sql: ['CREATE TABLE t (id SERIAL, v INT)'] },
  {
    name: 'a key dropped without another one',
    sql: ['CREATE TABLE t (id INT PRIMARY KEY)', 'ALTER TABLE t DROP PRIMARY KEY'],
    refused: /without a PRIMARY KEY/,
  },
  { name: 'CREATE TABLE … SELECT', sql: [...days, 'CREATE TABLE copy SELECT * FROM days'] },
  {
    name: 'the invisible key switched off',
    sql: ['SET sql_generate_invisible_primary_key = OFF'],
    refused: /another order on each node/,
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
      "SET sql_mode = 'ANSI,TRADITIONAL'",
      'CREATE TABLE "t" (v CHAR(5)) CHARACTER SET latin1 ROW_FORMAT = COMPACT',
      "INSERT INTO t VALUES ('ä')",
    ],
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
    name: 'a tablespace in the data folder',
    sql: [
      "CREATE TABLESPACE own ADD DATAFILE 'own.ibd'",
      'CREATE TABLE t (id INT PRIMARY KEY) TABLESPACE own',
    ],
  },
];

const schemaOf = (at: number): string => `same${at}`;

let cluster: BinraftCluster;
const errors = new Map<string, string>();
/** Of each node, what each schema holds. */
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
    // As in a cluster of an earlier version.
    await root.query('SET sql_generate_invisible_primary_key = OFF');
    for (const sql of ['DATABASE old', 'TABLE old.t (v INT)', 'TABLE old.u (v INT)']) {
      await root.query(`CREATE ${sql}`);
    }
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
  test.each(rows.map((row, at) => ({ ...row, at })))('$name', ({ name, refused, at }) => {
    const error = errors.get(name) ?? '';
    const [first, ...others] = cluster.nodes.map(({ id }) => contents.get(id)?.get(schemaOf(at)));

    if (refused === undefined) expect(error).toBe('');
    else expect(error).toMatch(refused);
    for (const other of others) expect(other).toBe(first);
  });
});

test.each([
  ['tables from before', 'old', 'PRIMARY KEY (`v`)'],
  ['rows of many writers, numbered by a new key', 'crowd', 'PRIMARY KEY (`id`)'],
])('%s', (_, schema, definition) => {
  const [first, ...others] = cluster.nodes.map(({ id }) => contents.get(id)?.get(schema));

  expect(first).toContain(definition);
  for (const other of others) expect(other).toBe(first);
});

test('no session variable is new to us', async () => {
  await using root = await connectRoot(cluster.node('n1'));
  const [found] = await root.query<RowDataPacket[]>(
    "SELECT variable_name AS name FROM performance_schema.variables_metadata WHERE variable_scope <> 'GLOBAL'",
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
  await Promise.all(
    Array.from({ length: 8 }, async (_, who) => {
      await using writer = await connectApp(cluster, port);
      for (let n = 0; n < 20; n += 1) {
        await writer.query('INSERT INTO crowd.t VALUES (?, ?)', [who, n]);
      }
    }),
  );
  await app.query('ALTER TABLE crowd.t ADD COLUMN id INT AUTO_INCREMENT PRIMARY KEY');
}

async function run(row: Row, schema: string, port: number): Promise<void> {
  const session = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'dba',
    password: 'all',
    multipleStatements: true,
  });
  try {
    await session.query(`CREATE DATABASE ${schema}`);
    await session.changeUser({ database: schema });
    for (const sql of row.sql) await session.query(sql);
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
     FROM information_schema.columns WHERE table_schema IN ('old', 'crowd') OR table_schema LIKE 'same%' GROUP BY 1, 2 ORDER BY 1, 2`,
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
