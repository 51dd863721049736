import { database } from '../oracle/statement.ts';
import { ignoringError } from '../replay/replay-case.ts';

// Sessions at a followed source. Each finds the table `t (id, n)` with two rows in its current
// schema, and an empty copy of that table in the schema `outside`, which is not imported.

type Sessions = Readonly<Record<string, readonly string[]>>;

const asStatements = "SET binlog_format = 'STATEMENT'";
const inXa = (sql: string): readonly string[] => ["XA START 'x'", sql, "XA END 'x'"];
const twoPhases = ["XA PREPARE 'x'", "XA COMMIT 'x'"];
const load = (file: string, into: string): readonly string[] => [
  `SELECT 7, 70 INTO OUTFILE './${file}'`,
  `LOAD DATA INFILE './${file}' INTO TABLE ${into}`,
];
const manyRows = [
  'CREATE TABLE big (id INT AUTO_INCREMENT PRIMARY KEY, text LONGTEXT)',
  "INSERT INTO big (text) VALUES (REPEAT('x', 1000))",
  ...Array<string>(11).fill('INSERT INTO big (text) SELECT text FROM big'),
];

export const appliedCases: Sessions = {
  'a statement with megabytes of rows': [...manyRows, 'UPDATE big SET text = CONCAT(id, text)'],
  'LOAD DATA': load('rows', 't'),
  'XA in one phase': [...inXa('UPDATE t SET n = 0'), "XA COMMIT 'x' ONE PHASE"],
  'XA, LOAD DATA and statements in another schema': [
    ...inXa('INSERT INTO outside.t VALUES (1, 1)'),
    ...twoPhases,
    asStatements,
    'UPDATE outside.t SET n = RAND() + @unset',
    ...load('outside.txt', 'outside.t'),
  ],
  'savepoints and rollbacks beside MyISAM': [
    'CREATE TABLE m (n INT) ENGINE = MyISAM',
    'BEGIN',
    'SAVEPOINT first',
    'DELETE FROM t',
    'INSERT INTO m VALUES (1)',
    'ROLLBACK TO first',
    'UPDATE t SET n = 1',
    'SAVEPOINT `é``s`',
    'DELETE FROM t',
    'INSERT INTO m VALUES (2)',
    'ROLLBACK TO `E``S`',
    'INSERT INTO t VALUES (3, 3)',
    'COMMIT',
    'BEGIN',
    'DELETE FROM t',
    'INSERT INTO m VALUES (3)',
    'ROLLBACK',
  ],
  'minimal row images': [
    'CREATE TABLE u (id INT PRIMARY KEY, n INT DEFAULT 5, b BLOB, twice INT AS (n * 2) STORED, at TIMESTAMP(6) DEFAULT NOW(6) ON UPDATE NOW(6))',
    "SET binlog_row_image = 'MINIMAL'",
    "INSERT INTO u (id, b) VALUES (1, 'a'), (2, 'b'), (3, 'c')",
    'UPDATE u SET n = 7 WHERE id = 1',
    'DELETE FROM u WHERE id = 2',
    "SET binlog_row_image = 'NOBLOB'",
    'UPDATE u SET n = 8 WHERE id = 3',
  ],
  'binlog files without checksums, and with the text of statements': [
    "SET GLOBAL binlog_checksum = 'NONE'",
    'SET binlog_rows_query_log_events = ON',
    'UPDATE t SET n = 1',
    'FLUSH BINARY LOGS',
    'ALTER TABLE t ADD m INT',
    "SET GLOBAL binlog_checksum = 'CRC32'",
    'UPDATE t SET m = 2',
  ],
  'CREATE TABLE … SELECT': [
    'CREATE TABLE u SELECT id, UUID() AS v FROM t',
    'CREATE TABLE v ENGINE = MyISAM SELECT * FROM t',
    'CREATE TABLE w SELECT * FROM outside.t',
    'CREATE TABLE outside.u SELECT * FROM t',
  ],
  'triggers that write across the edge of the import': [
    'CREATE TRIGGER a AFTER INSERT ON t FOR EACH ROW INSERT INTO outside.t VALUES (NEW.id, 0)',
    `CREATE TRIGGER outside.b AFTER DELETE ON outside.t FOR EACH ROW UPDATE ${database}.t SET n = n + 1`,
    'INSERT INTO t VALUES (3, 3), (4, 4)',
    'DELETE FROM outside.t',
    'DROP TRIGGER a',
  ],
  'lists of tables on both sides of that edge': [
    'CREATE TABLE u LIKE t',
    'USE outside',
    `RENAME TABLE t TO v, ${database}.t TO ${database}.v`,
    `DROP TABLE v, ${database}.u`,
  ],
  'DROP TABLE with an unknown table': ignoringError('DROP TABLE t, unknown'),
  'a new schema': [
    'CREATE DATABASE later',
    'DROP DATABASE later',
    'CREATE DATABASE later',
    'RENAME TABLE t TO later.t',
    'USE later',
    'ALTER TABLE t ADD v TEXT',
    "UPDATE t SET v = 'é'",
    'ALTER DATABASE CHARACTER SET utf8mb4',
    'CREATE TABLE u (v TEXT)',
  ],
  "DDL that depends on the defaults of the source's version": [
    'CREATE TABLE u (at TIMESTAMP, a TEXT, b TEXT CHARACTER SET utf8mb4, p INT REFERENCES t (id))',
    'CREATE TABLE v (a TEXT, n INT CHECK (n > 0)) CHARSET utf8mb4',
    'CREATE TABLE w (a INT, b INT, KEY (a), FOREIGN KEY (b) REFERENCES w (a))',
    'INSERT INTO u (p) VALUES (1)',
    'DELETE FROM t',
    'INSERT IGNORE INTO v (n) VALUES (0)',
    "SET @sql = IF(VERSION() LIKE '5.%', 'ALTER TABLE t ADD rank INT', 'DO 0')",
    'PREPARE s FROM @sql',
    'EXECUTE s',
  ],
  'DDL that depends on the session': [
    "SET time_zone = '+09:00', sql_mode = 'ANSI_QUOTES', foreign_key_checks = 0, NAMES latin1",
    'UPDATE t SET n = 1000',
    `ALTER TABLE "t" MODIFY n TINYINT, ADD at DATETIME(6) DEFAULT NOW(6), ADD "é" CHAR(4) DEFAULT 'é'`,
    'CREATE TABLE c (p INT, FOREIGN KEY (p) REFERENCES missing (id))',
    'INSERT INTO c VALUES (1)',
  ],
  'a delete that a cascade through a third table has done': [
    'CREATE TABLE c (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE)',
    'CREATE TABLE g (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES c (id) ON DELETE CASCADE)',
    'INSERT INTO c VALUES (11, 1)',
    'INSERT INTO g VALUES (111, 11)',
    'DELETE t, g FROM t, g WHERE t.id = 1 AND g.id = 111',
    'UPDATE t SET n = 0',
  ],
};

export const appliedSince8: Sessions = {
  'compressed transactions': [
    'SET binlog_transaction_compression = ON',
    ...manyRows,
    'CREATE TABLE u SELECT * FROM t',
    "UPDATE big SET text = REPEAT('y', 500000) LIMIT 2",
  ],
  'partial updates of JSON': [
    'CREATE TABLE j (id INT PRIMARY KEY, doc JSON)',
    "INSERT INTO j VALUES (1, JSON_OBJECT('a', 1, 'b', 2, 'pad', REPEAT('x', 200)))",
    "SET binlog_row_value_options = 'PARTIAL_JSON'",
    "UPDATE j SET doc = JSON_SET(doc, '$.a', 5)",
    "SET binlog_row_image = 'MINIMAL'",
    "UPDATE j SET doc = JSON_REMOVE(doc, '$.b')",
  ],
  'corrected updates of rows with the same CRC-32': [
    'CREATE TABLE k (a VARCHAR(9), b VARCHAR(9), n INT, u INT UNIQUE, v INT AS (n * 2), doc JSON, KEY (v))',
    "INSERT INTO k (a, b, n, u) VALUES ('1', '23', 5, NULL), ('12', '3', 5, NULL), ('', '', 1, 1), ('', '', 2, 2)",
    "UPDATE k SET doc = JSON_OBJECT('a', 1, 'pad', REPEAT('x', 200))",
    "UPDATE k SET n = n + 1 WHERE a <> '1'",
    "UPDATE k SET n = 5 WHERE a = '12'",
    "SET binlog_row_value_options = 'PARTIAL_JSON', binlog_row_image = 'MINIMAL'",
    "UPDATE k SET doc = JSON_SET(doc, '$.a', 5) WHERE a <> '1'",
  ],
  'corrected names of days': [
    'CREATE TABLE d (d DATE PRIMARY KEY, name VARCHAR(20) AS (DAYNAME(d)) STORED)',
    "SET lc_time_names = 'fr_FR'",
    'FLUSH LOCAL TABLES d',
    'DO (SELECT COUNT(*) FROM d)',
    'SET lc_time_names = DEFAULT',
    "INSERT INTO d (d) VALUES ('2026-01-01'), ('2026-01-02')",
  ],
  'corrected children of a parent that a trigger has changed': [
    'CREATE TABLE c (id INT PRIMARY KEY, n INT, t INT, FOREIGN KEY (t) REFERENCES t (id) ON UPDATE CASCADE)',
    'INSERT INTO c VALUES (1, 1, 1)',
    'CREATE TRIGGER g BEFORE UPDATE ON c FOR EACH ROW BEGIN UPDATE t SET id = 7 WHERE id = 1; INSERT INTO t (id) VALUES (1); END',
    'UPDATE c SET n = 2',
  ],
};

/** Each has a name, a part of the message, and a session. */
export const stoppingCases: readonly (readonly [string, string, readonly string[]])[] = [
  ['UPDATE as a statement', '(UPDATE) instead of the rows', [asStatements, 'UPDATE t SET n = 0']],
  ['LOAD DATA as a statement', '(LOAD) instead', [asStatements, ...load('statement', 't')]],
  [
    'CREATE TABLE … SELECT as a statement',
    '(CREATE) instead',
    [asStatements, 'CREATE TABLE u SELECT 1'],
  ],
  [
    'a statement whose trigger writes to an imported table',
    '(INSERT) instead',
    [
      'USE outside',
      `CREATE TRIGGER a AFTER INSERT ON t FOR EACH ROW DELETE FROM ${database}.t`,
      asStatements,
      'INSERT INTO t VALUES (1, 1)',
    ],
  ],
  [
    'a function that writes to an imported table',
    '(SELECT) instead',
    [
      'USE outside',
      `CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN DELETE FROM ${database}.t; RETURN 1; END`,
      asStatements,
      'DO f()',
    ],
  ],
  ['XA in two phases', 'without XA', [...inXa('UPDATE t SET n = 0'), ...twoPhases]],
  ['a table that enters the import', 'outside.t, which is not', ['RENAME TABLE outside.t TO u']],
  ['a table that leaves the import', 'outside.u, which is not', ['ALTER TABLE t RENAME outside.u']],
  ['numbered rows', 'not in the binlog', ['ALTER TABLE t ADD m INT AUTO_INCREMENT UNIQUE']],
];
