import type { ReplayCase } from '../replay-case.ts';

// Values that a row event encodes in a special way, or that depend on settings of the session.

/** The first write decides which settings the transaction is logged with. */
function changingMidway(setting: string, insert: string): readonly string[] {
  return ['BEGIN', 'INSERT INTO t (id) VALUES (1)', `SET ${setting}`, insert, 'COMMIT'];
}

export const valueCases: readonly ReplayCase[] = [
  {
    name: 'Zero in an AUTO_INCREMENT column',
    report: 'https://bugs.mysql.com/bug.php?id=45999',
    statements: [
      'CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY)',
      ...changingMidway("sql_mode = 'NO_AUTO_VALUE_ON_ZERO'", 'INSERT INTO t VALUES (0)'),
    ],
  },
  {
    name: 'BIT columns that do not fill a byte',
    report: 'https://bugs.mysql.com/bug.php?id=49618',
    statements: [
      'CREATE TABLE t (a BIT(3) PRIMARY KEY, b BIT(13))',
      'INSERT INTO t VALUES (5, 4097), (0, NULL)',
      'UPDATE t SET a = a + 1, b = 7',
    ],
  },
  {
    name: 'BINARY key that ends in zero bytes',
    report: 'https://github.com/github/gh-ost/issues/654',
    statements: [
      'CREATE TABLE t (id BINARY(4) PRIMARY KEY, n INT)',
      "INSERT INTO t VALUES (x'AB000000', 1), (x'AB202020', 2)",
      'UPDATE t SET n = n + 1',
    ],
  },
  {
    name: 'ENUM key with an invalid member',
    report: 'https://github.com/vitessio/vitess/issues/9546',
    statements: [
      "CREATE TABLE t (id ENUM('2', '1', '') PRIMARY KEY, n INT)",
      "INSERT IGNORE INTO t VALUES ('1', 1), ('', 2), ('other', 3)",
      'UPDATE t SET n = n + 1',
    ],
  },
  {
    name: 'DECIMAL inside JSON, updated in place',
    report: 'https://github.com/vitessio/vitess/issues/20227',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, j JSON)',
      "INSERT INTO t VALUES (1, JSON_OBJECT('rate', 0.10, 'note', 'a long note'))",
      "UPDATE t SET j = JSON_SET(j, '$.note', 'short', '$.rate', 0.05)",
    ],
  },
  {
    name: 'Empty value in a JSON column that a generated column reads',
    report: 'https://bugs.mysql.com/bug.php?id=108061',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, j JSON NOT NULL, kind TEXT AS (JSON_TYPE(j)) STORED)',
      'INSERT IGNORE INTO t (id) VALUES (1)',
      'UPDATE t SET id = 2',
    ],
  },
  {
    name: 'Generated values that INSERT IGNORE has truncated',
    statements: [
      `CREATE TABLE t (id INT PRIMARY KEY, small TINYINT AS (id * 100) STORED,
        ratio INT AS (1 / (id - 5)) STORED)`,
      'INSERT IGNORE INTO t (id) VALUES (5)',
    ],
  },
  {
    name: 'Invalid date, with a column computed from it',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, d DATE, copy DATE AS (CONCAT(d)) STORED)',
      ...changingMidway(
        "sql_mode = 'ALLOW_INVALID_DATES'",
        "INSERT INTO t (id, d) VALUES (2, '2026-02-30')",
      ),
    ],
  },
  {
    name: 'Generated column under PAD_CHAR_TO_FULL_LENGTH',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, s CHAR(8), size INT AS (LENGTH(s)) STORED)',
      "SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'",
      "INSERT INTO t (id, s) VALUES (1, 'a')",
    ],
  },
  {
    name: 'Generated column, with TIME_TRUNCATE_FRACTIONAL set inside a transaction',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, exact TIME(1), whole TIME AS (exact) STORED)',
      ...changingMidway(
        "sql_mode = 'TIME_TRUNCATE_FRACTIONAL'",
        "INSERT INTO t (id, exact) VALUES (2, '00:00:01.9')",
      ),
    ],
  },
  {
    name: 'Generated column, with lc_time_names set inside a transaction',
    statements: [
      "CREATE TABLE t (id INT PRIMARY KEY, d DATE, month TEXT AS (DATE_FORMAT(d, '%M')) STORED)",
      ...changingMidway(
        "lc_time_names = 'de_DE'",
        "INSERT INTO t (id, d) VALUES (2, '2026-05-01')",
      ),
    ],
  },
  {
    name: 'CHECK that ON UPDATE CURRENT_TIMESTAMP violates',
    statements: [
      `CREATE TABLE t (id INT PRIMARY KEY, n INT, changed DATETIME ON UPDATE CURRENT_TIMESTAMP,
        CHECK (YEAR(changed) < 2020))`,
      "INSERT INTO t VALUES (1, 0, '2019-01-01')",
      'UPDATE IGNORE t SET n = 1',
    ],
  },
];
