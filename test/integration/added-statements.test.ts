import type { Connection, QueryResult } from 'mysql2/promise';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { messageOf } from '../../base/errors.ts';
import { ServerStatus } from '../../mysql-bridge/formats/protocol/constants.ts';
import { defaultProxyLimits } from '../../proxy/index.ts';
import type { TestProxy } from './proxy-support.ts';
import { startReviewedPair } from './reviewed-pair.ts';

// Sessions to which the proxy adds statements. Each runs twice on one server, with and without the
// proxy, and must get the same responses, warnings, rows and settings.

let pair: Awaited<ReturnType<typeof startReviewedPair>>;
let proxy: TestProxy;
let root: Connection;

beforeAll(async () => {
  pair = await startReviewedPair();
  root = pair.onPrimary;
  proxy = await pair.startProxy({ limits: { ...defaultProxyLimits, alterTableBytesMax: 2 ** 30 } });
  await root.query('CREATE DATABASE app; CREATE USER other');
  await root.query('GRANT PROCESS ON *.* TO app WITH GRANT OPTION');
  // MySQL reserves numbers by its estimate of the rows, which a background thread may change.
  await root.query('SET GLOBAL innodb_stats_auto_recalc = OFF');
}, 240_000);
afterAll(async () => {
  await proxy?.[Symbol.asyncDispose]();
  await pair?.close();
});

const counted = (name = 'id', key = 'PRIMARY KEY') => [
  `CREATE TABLE t (${name} INT AUTO_INCREMENT, v INT, ${key} (${name}))`,
  'INSERT INTO t VALUES (10, 1), (20, 2), (30, 3)',
];
/** The update makes the order of the rows unknown to the node. */
const keyless = [
  'CREATE TABLE t (v INT)',
  'INSERT INTO t VALUES (1), (2), (4)',
  'UPDATE t SET v = 3 WHERE v = 4',
];
const newId = 'ADD n INT AUTO_INCREMENT PRIMARY KEY';
const addId = `ALTER TABLE t ${newId}`;
const replaceId = `ALTER TABLE t MODIFY id INT, DROP PRIMARY KEY, ${newId}`;
const invisiblyKeyed = ['SET sql_generate_invisible_primary_key = ON', ...keyless];

const sessions: Readonly<Record<string, readonly string[]>> = {
  'the counted column is dropped': [...counted(), `ALTER TABLE t DROP id, ${newId}`],
  'it is dropped and added again': [...counted(), 'ALTER TABLE t DROP COLUMN id, ADD id SERIAL'],
  'it is dropped in another spelling': [...counted('ä'), `${addId}, DROP \`Ä\``],
  'it is dropped in ANSI quotes': [...counted(), 'SET sql_mode = ANSI', `${addId}, DROP "ID"`],
  'it is dropped from a keyless table': [...counted('id', 'KEY'), `${addId}, DROP id`],
  'it is dropped later in a command': [...counted(), `DO 1; ${addId}, DROP id`],
  'it is dropped, and results are in another character set': [
    ...counted('ä'),
    'SET character_set_results = latin1',
    `${addId}, DROP ä`,
  ],
  'results have no character set': [...counted(), 'SET character_set_results = NULL', replaceId],
  'it is kept': [...counted(), `${replaceId}, DROP v`],
  'the statement names a counter': [...counted(), `${replaceId}, AUTO_INCREMENT = 7`],
  'the session counts in steps': [...counted(), 'SET auto_increment_increment = 7', replaceId],
  'an invisible key is dropped': [...invisiblyKeyed, `${addId}, DROP my_row_id`],
  'an invisible key is kept as a column': [
    ...invisiblyKeyed,
    'SET sql_generate_invisible_primary_key = OFF',
    replaceId.replace('id', 'my_row_id'),
  ],
  'some rows have numbers already': [
    'CREATE TABLE t (v INT)',
    'INSERT INTO t VALUES (1), (2), (0), (NULL)',
    'ALTER TABLE t MODIFY v INT AUTO_INCREMENT PRIMARY KEY',
    // The gap before the next number follows MySQL's estimate of the rows, which a sort changes.
    'ALTER TABLE t AUTO_INCREMENT = 1',
  ],
  'a stored column was computed in another time zone': [
    'CREATE TABLE t (at TIMESTAMP, v INT AS (HOUR(at)) STORED)',
    "INSERT INTO t (at) VALUES ('2024-05-01 10:00')",
    "SET time_zone = '+09:00'",
    addId,
  ],
  'a stored column was computed in another language': [
    "CREATE TABLE t (at DATE, v TEXT AS (DATE_FORMAT(at, '%M')) STORED)",
    "INSERT INTO t (at) VALUES ('2024-05-01')",
    "SET lc_time_names = 'de_DE'",
    addId,
  ],
  'the session would not accept a stored date': [
    "SET sql_mode = 'ALLOW_INVALID_DATES'",
    'CREATE TABLE t (v DATETIME, d DATE)',
    "INSERT INTO t VALUES ('2024-02-31', '2024-00-01')",
    "SET sql_mode = 'NO_ZERO_IN_DATE'",
    addId,
  ],
  'one session has filled a table without a key': [
    'CREATE TABLE t (v INT)',
    'INSERT INTO t VALUES (3), (1), (2)',
    addId,
  ],
  'the statement is prepared': [...keyless, `PREPARE s FROM '${addId}'`, 'EXECUTE s', 'EXECUTE s'],
  'a prepared statement is replaced': [
    ...keyless,
    `PREPARE s FROM '${addId}'`,
    "PREPARE S FROM 'SELECT 1 AS one'",
    'EXECUTE s',
  ],
  'a procedure replaces a prepared statement': [
    ...keyless,
    "CREATE PROCEDURE p() PREPARE s FROM 'SELECT 1 AS one'",
    `PREPARE s FROM '${addId}'`,
    'CALL p()',
    'EXECUTE s',
  ],
  'a query is prepared from a variable': [
    ...keyless,
    "SET @s = 'SELECT * FROM t'",
    'SELECT SQL_CALC_FOUND_ROWS v FROM t LIMIT 1',
    'PREPARE s FROM @s',
    'EXECUTE s',
    'PREPARE s FROM @unset',
  ],
  'a command has queries around the statement': [
    ...keyless,
    `SELECT v FROM t; BEGIN; DELETE FROM t WHERE v = 3; ${addId}; SELECT n FROM t; -- done`,
  ],
  'a command fails before the statement': [...keyless, `DO 1; SELECT * FROM missing; ${addId}`],
  'a command fails after the statement': [...keyless, `${addId}; DO missing; DROP TABLE t`],
  'the statement warns': [...keyless, addId.replace('INT', 'INT(11)'), 'DO 1'],
  'the statement fails': [...keyless, `${addId}, ADD v INT`],
  'the statement renames the table': [...keyless, `${addId}, RENAME u`, 'RENAME TABLE u TO t'],
  'the statement fails before it commits': [
    ...keyless,
    'BEGIN',
    'DELETE FROM t WHERE v = 3',
    `${addId}, ADD c TEXT CHARSET unheard`,
    'ROLLBACK',
  ],
  'the transaction is read-only': [...keyless, 'START TRANSACTION READ ONLY', addId],
  'autocommit is off': ['SET autocommit = 0', ...keyless, addId, 'ROLLBACK'],
  'the session reads in parallel': [...keyless, 'SET innodb_parallel_read_threads = 4', addId],
  'the table is a parent and a child': [
    'CREATE TABLE p (v INT PRIMARY KEY) SELECT 1 AS v',
    'CREATE TABLE t (v INT UNIQUE, CONSTRAINT f FOREIGN KEY (v) REFERENCES p (v))',
    'CREATE TABLE c (v INT, FOREIGN KEY (v) REFERENCES t (v))',
    'INSERT INTO t VALUES (1)',
    `${addId}, DROP FOREIGN KEY f, RENAME COLUMN v TO w`,
  ],
  'the table is temporary, and another one is locked': [
    'CREATE TABLE locked (v INT); CREATE TABLE other (v INT)',
    'CREATE TEMPORARY TABLE t SELECT 1 AS v',
    'LOCK TABLES locked WRITE',
    addId,
    'SELECT * FROM other',
  ],
  'a table is filled under the mode ANSI': [
    'SET sql_mode = ANSI',
    "CREATE TABLE t (v INT(11)) COMMENT 'c' SELECT 1 / 0 AS v",
  ],
  'a temporary table is copied': [
    "CREATE TEMPORARY TABLE model (v CHAR(3) DEFAULT 'ö', n SERIAL) CHARSET latin1 AUTO_INCREMENT 9",
    'CREATE TABLE t LIKE model',
    'CREATE TABLE IF NOT EXISTS t LIKE model',
    'INSERT INTO t VALUES ()',
  ],
  'a restricted setting keeps its value': [
    ...keyless,
    'SET @old = @@div_precision_increment, @n = 0',
    'SET div_precision_increment = @old, sql_log_bin = 1, @n = @n + 1',
    'SELECT @n',
  ],
  'account statements share a command': [
    ...keyless,
    'GRANT PROCESS ON *.* TO other; REVOKE PROCESS ON *.* FROM other; DROP USER IF EXISTS nobody',
  ],
};

const finalState = [
  'SELECT * FROM t',
  'SHOW CREATE TABLE t',
  `SELECT @@sql_mode, @@sort_buffer_size, @@max_sort_length, @@innodb_parallel_read_threads,
    @@character_set_results, @@information_schema_stats_expiry,
    @@show_gipk_in_create_table_and_information_schema`,
];

test.for(Object.entries(sessions))('the proxy changes no result: %s', async ([, statements]) => {
  const all = [...statements, ...finalState];
  const direct = await pair.primary.connect();
  // This is MySQL's default. A node's server reports GTIDs, which the proxy keeps to itself.
  await direct.query('SET session_track_gtids = OFF');
  const plain = await resultsOf(direct, all);
  pair.takeVerdicts();

  expect(await resultsOf(await proxy.connect({ multipleStatements: true }), all)).toEqual(plain);
  expect(pair.takeRejections()).toEqual([]);
});

test.for([
  "SET max_sort_length = 4, sql_mode = ''",
  'SET autocommit = 0; SELECT * FROM t',
  'ALTER TABLE t ADD share DECIMAL(4, 2) AS (LENGTH(v) / 7) STORED, ADD u TEXT AS (UPPER(v)) STORED',
])('a table without a key is sorted as a replica sorts it after %s', async (sql) => {
  const results = await resultsOf(await proxy.connect({ multipleStatements: true }), [
    'CREATE TABLE t (v TEXT) CHARSET latin1',
    "INSERT INTO t VALUES ('equal head 2'), ('equal head 1'), ('')",
    "DELETE FROM t WHERE v = ''",
    sql,
    addId,
    'SELECT v FROM t WHERE n = 1',
  ]);

  expect(results.at(-1)?.response).toEqual([{ v: 'equal head 1' }]);
});

test('the proxy does not sort with a larger buffer than a replica has', async () => {
  const numberedWith = async (size: string) => {
    const results = await resultsOf(await proxy.connect(), [
      'CREATE TABLE t (v MEDIUMTEXT)',
      "INSERT INTO t VALUES (REPEAT('b', 400000)), (REPEAT('a', 400000)), ('')",
      "DELETE FROM t WHERE v = ''",
      `SET sort_buffer_size = ${size}`,
      addId,
      'SELECT n, LEFT(v, 1) FROM t',
    ]);
    return results.at(-1)?.response;
  };

  expect(await numberedWith('16777216')).toEqual(await numberedWith('DEFAULT'));
});

test.for([
  'SELECT ROW_COUNT()',
  'GET DIAGNOSTICS @rows = ROW_COUNT',
  'SELECT @@warning_count',
  'SHOW COUNT(*) WARNINGS',
])("a question that would describe the proxy's statement is refused: %s", async (question) => {
  await using session = await proxy.connect({ multipleStatements: true });
  const withWarning = 'ALTER TABLE t ADD n INT(5) AUTO_INCREMENT PRIMARY KEY';
  const fill = () => session.query(`DROP TABLE IF EXISTS app.t; USE app; ${keyless.join(';')}`);

  await fill();
  await session.query(withWarning);
  await expect(session.query(question)).rejects.toThrow('PROXY_STATEMENT_REFUSED');
  expect((await session.query('SHOW WARNINGS'))[0]).toMatchObject([{ Code: 1681 }]);
  await session.query('CREATE OR REPLACE VIEW v AS SELECT ROW_COUNT()');
  await session.query(question);

  await fill();
  await expect(session.query(`${withWarning}; ${question}`)).rejects.toThrow('previous statement');
});

/** MySQL sends an empty report of session state with whatever ends a transaction. */
function withoutStateReport(result: QueryResult): unknown {
  if (Array.isArray(result)) return result.map((one) => withoutStateReport(one as QueryResult));
  if (!('serverStatus' in result)) return result;
  const serverStatus = result.serverStatus & ~ServerStatus.sessionStateChanged;
  return { ...result, serverStatus, stateChanges: null };
}

async function resultsOf(session: Connection, statements: readonly string[]) {
  await root.query('DROP DATABASE app; CREATE DATABASE app');
  await session.query('USE app');
  const ask = (sql: string) =>
    session
      .query({ sql, dateStrings: true })
      .then(([result]) => withoutStateReport(result), messageOf);
  const results = [];
  for (const sql of statements)
    results.push({ sql, response: await ask(sql), warnings: await ask('SHOW WARNINGS') });
  await session.end();
  return results;
}
