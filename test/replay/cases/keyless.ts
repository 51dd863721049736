import type { ReplayCase } from '../replay-case.ts';

// Without a primary key, an applier searches for the rows of an event, and changes them in the
// order in which it finds them.

export const keylessCases: readonly ReplayCase[] = [
  {
    name: 'Ordered UPDATE of a nullable unique key',
    statements: [
      'CREATE TABLE t (pos INT UNIQUE)',
      'INSERT INTO t VALUES (1), (2), (3)',
      'UPDATE t SET pos = pos + 1 ORDER BY pos DESC',
    ],
  },
  {
    name: 'Ordered UPDATE of a unique functional index',
    statements: [
      'CREATE TABLE t (pos INT, UNIQUE ((pos * 2)))',
      'INSERT INTO t VALUES (1), (2), (3)',
      'UPDATE t SET pos = pos + 1 ORDER BY pos DESC',
    ],
  },
  {
    name: 'Ordered UPDATE of a unique key that ignores letter case',
    statements: [
      'CREATE TABLE t (k VARCHAR(5) UNIQUE, n INT)',
      "INSERT INTO t VALUES ('a', 1), ('b', 2), ('c', 3)",
      "UPDATE t SET k = ELT(n, 'B', 'C', 'D') ORDER BY n DESC",
    ],
  },
  {
    name: 'Upsert that changes one row three times',
    statements: [
      'CREATE TABLE t (k INT UNIQUE, s INT)',
      'INSERT INTO t VALUES (1, 0)',
      'INSERT INTO t VALUES (1, 1), (1, 0), (1, 2) ON DUPLICATE KEY UPDATE s = VALUES(s)',
    ],
  },
  {
    name: 'REPLACE that changes one row twice',
    report:
      'https://www.besthub.dev/articles/understanding-the-hash-scan-bug-in-mysql-slave-rows-search-algorithms-and-its-workarounds-4e7773dd2f39',
    statements: [
      'CREATE TABLE t (k INT UNIQUE, s INT)',
      'INSERT INTO t VALUES (7, 0)',
      'REPLACE INTO t VALUES (7, 1), (7, 2)',
    ],
  },
  {
    name: 'Function that changes one row back and forth',
    statements: [
      'CREATE TABLE t (n INT)',
      'INSERT INTO t VALUES (0)',
      'CREATE FUNCTION put(v INT) RETURNS INT DETERMINISTIC BEGIN UPDATE t SET n = v; RETURN v; END',
      'DO put(1), put(0), put(2), put(0), put(3)',
    ],
  },
  {
    name: 'UPDATE that gives each row the value of the next',
    report: 'https://bugs.mysql.com/bug.php?id=40004',
    statements: [
      'CREATE TABLE t (n INT)',
      'INSERT INTO t VALUES (1), (2), (2), (3), (NULL)',
      'UPDATE t SET n = n % 3 + 1',
    ],
  },
  {
    name: 'UPDATE of a table whose only index is SPATIAL',
    statements: [
      'CREATE TABLE t (place POINT NOT NULL SRID 0, n INT, SPATIAL INDEX (place))',
      'INSERT INTO t VALUES (POINT(1, 1), 1), (POINT(2, 2), 2)',
      'UPDATE t SET n = n + 10',
    ],
  },
  {
    name: 'Ordered DELETE in a table that references itself',
    statements: [
      'CREATE TABLE t (id INT UNIQUE, up INT, FOREIGN KEY (up) REFERENCES t (id))',
      'INSERT INTO t VALUES (1, NULL), (2, 1), (3, 2)',
      'DELETE FROM t ORDER BY id DESC',
    ],
  },
  {
    name: 'Function that lowers an indexed value twice',
    report: 'https://github.com/percona/percona-server/pull/5538',
    statements: [
      'CREATE TABLE t (n INT, INDEX (n))',
      'INSERT INTO t VALUES (9), (20)',
      'CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN UPDATE t SET n = n - 1; RETURN 1; END',
      'DO f(), f(), f()',
    ],
  },
  {
    name: 'Rows that are equal under their collation',
    statements: [
      'CREATE TABLE t (s VARCHAR(5) COLLATE utf8mb4_general_ci, n INT, INDEX (s))',
      "INSERT INTO t VALUES ('a', 0), ('A', 0), ('ä', 0), ('a ', 0)",
      "UPDATE t SET n = 1 WHERE HEX(s) = '41'",
      "DELETE FROM t WHERE HEX(s) = '6120'",
    ],
  },
  {
    name: 'Rows with JSON values that compare as equal',
    statements: [
      'CREATE TABLE t (j JSON)',
      "INSERT INTO t VALUES ('1'), ('1.0'), (CAST(1.00 AS JSON))",
      "DELETE FROM t WHERE JSON_TYPE(j) = 'DOUBLE'",
    ],
  },
  {
    name: 'Rows with zero and negative zero',
    statements: [
      'CREATE TABLE t (x DOUBLE)',
      'INSERT INTO t VALUES (0e0), (-0e0)',
      "DELETE FROM t WHERE CONCAT(x) = '-0'",
    ],
  },
  {
    name: 'Rows with NULL in a unique key',
    report: 'https://bugs.mysql.com/bug.php?id=69831',
    statements: [
      'CREATE TABLE t (a VARCHAR(9), b VARCHAR(9), n INT, UNIQUE (a, b))',
      "INSERT INTO t VALUES ('x', NULL, 1), ('x', NULL, 2), (NULL, NULL, 3), ('x', '', 4)",
      'UPDATE t SET n = n + 1 WHERE n > 1',
    ],
  },
  {
    name: 'Table whose only index is FULLTEXT',
    statements: [
      'CREATE TABLE t (body TEXT, n INT, FULLTEXT (body))',
      "INSERT INTO t VALUES ('first text', 1), ('second text', 2)",
      'UPDATE t SET n = n + 10',
    ],
  },
  {
    name: 'Table whose only index is multi-valued',
    statements: [
      'CREATE TABLE t (j JSON, n INT, INDEX ((CAST(j AS UNSIGNED ARRAY))))',
      "INSERT INTO t VALUES ('[1, 2]', 1), ('[]', 2), (NULL, 3)",
      'UPDATE t SET n = n + 10',
      'DELETE FROM t WHERE n = 12',
    ],
  },
  {
    name: 'BLOB rows that move between partitions',
    report: 'https://github.com/percona/percona-server/pull/5162',
    statements: [
      'CREATE TABLE t (n INT, b BLOB, INDEX (n)) PARTITION BY HASH (n) PARTITIONS 3',
      "INSERT INTO t VALUES (1, REPEAT('a', 900)), (2, REPEAT('b', 900)), (3, REPEAT('c', 20000))",
      'UPDATE t SET n = n + 1',
      'DELETE FROM t ORDER BY n LIMIT 2',
    ],
  },
  {
    name: 'Virtual JSON column in the old image of a row',
    report: 'https://bugs.mysql.com/bug.php?id=88791',
    statements: [
      "CREATE TABLE t (j JSON, wrapped JSON AS (JSON_OBJECT('v', j)))",
      "INSERT INTO t (j) VALUES ('1'), ('2')",
      'UPDATE t SET j = JSON_ARRAY(j)',
    ],
  },
  {
    name: 'Table whose only index is on a virtual column',
    report: 'https://bugs.mysql.com/bug.php?id=106770',
    statements: [
      'CREATE TABLE t (n INT, twice INT AS (n * 2), INDEX (twice))',
      'INSERT INTO t (n) VALUES (1), (2), (NULL)',
      'UPDATE t SET n = 5 WHERE n = 1',
      'DELETE FROM t WHERE n = 2',
    ],
  },
  {
    name: 'UPDATE of a text that is followed by its generated CRC32',
    statements: [
      'CREATE TABLE link (site INT, url TEXT, crc INT UNSIGNED AS (CRC32(url)) STORED)',
      "INSERT INTO link (site, url) VALUES (1, '/a'), (1, '/b')",
      "UPDATE link SET url = '/c'",
    ],
  },
  {
    name: 'Bulk UPDATE beside a row with the same CRC-32',
    report: 'https://bugs.mysql.com/bug.php?id=101828',
    statements: [
      'CREATE TABLE word (text VARCHAR(20))',
      "INSERT INTO word VALUES ('plumless'), ('buckeroo')",
      `INSERT INTO word WITH RECURSIVE s (n) AS (SELECT 1 UNION SELECT n + 1 FROM s WHERE n < 200)
        SELECT n FROM s`,
      "UPDATE word SET text = CONCAT(text, '0') WHERE text <> 'plumless'",
    ],
  },
  {
    name: 'UPDATE in another time zone of a parent with a unique generated column',
    statements: [
      'CREATE TABLE p (at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED UNIQUE)',
      'CREATE TABLE c (hour INT, FOREIGN KEY (hour) REFERENCES p (hour) ON UPDATE CASCADE)',
      "SET time_zone = '+00:00'",
      "INSERT INTO p (at) VALUES ('2026-03-01 08:00'), ('2026-03-01 09:00')",
      'INSERT INTO c VALUES (9)',
      "SET time_zone = '-01:00'",
      "UPDATE p SET at = '2026-03-02 09:00' WHERE hour = 9",
    ],
  },
];
