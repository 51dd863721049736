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
];
