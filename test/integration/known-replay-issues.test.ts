import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { testInstallation } from '../support/mysql-server.ts';
import { inEmptySchema, startFedPair } from './fed-pair.ts';

// The faults of docs/known-issues.md that need a replica. Each test asserts that the replica
// follows, and is expected to fail. Its SQL runs in a hook, so that an error there cannot pass for
// the expected failure. "careful forms" in replay-rows.test.ts has the statements that are retried.

const isMysql8 = (await testInstallation()).version.startsWith('8.');

let pair: Awaited<ReturnType<typeof startFedPair>>;
beforeAll(async () => {
  pair = await startFedPair();
});
afterAll(() => pair.close());

const family = (childKey: string) => [
  'CREATE TABLE p (id INT PRIMARY KEY)',
  `CREATE TABLE c (id INT ${childKey}, n INT, p INT, FOREIGN KEY (p) REFERENCES p (id) ON UPDATE CASCADE)`,
  'INSERT INTO p VALUES (1)',
];

const issues = [
  {
    title: 'a small UPDATE beside a row with the same CRC-32',
    isAffected: isMysql8,
    statements: [
      'CREATE TABLE t (word VARCHAR(20))',
      "INSERT INTO t VALUES ('plumless'), ('buckeroo')",
      "UPDATE t SET word = 'other' WHERE word = 'buckeroo'",
    ],
  },
  {
    title: 'an UPDATE of a table with a DELETE trigger, a SPATIAL index and no primary key',
    statements: [
      'CREATE TABLE t (place POINT NOT NULL SRID 0, n INT, SPATIAL INDEX (place))',
      'CREATE TRIGGER g AFTER DELETE ON t FOR EACH ROW DO 0',
      'INSERT INTO t VALUES (POINT(1, 2), 0)',
      'UPDATE t SET n = 1',
    ],
  },
  {
    title: "a trigger that changes a parent's key, and uses the old one again",
    isAffected: isMysql8,
    statements: [
      ...family('PRIMARY KEY'),
      'INSERT INTO c VALUES (1, 1, 1)',
      `CREATE TRIGGER g BEFORE UPDATE ON c FOR EACH ROW
        BEGIN UPDATE p SET id = 2; INSERT INTO p VALUES (1); END`,
      'UPDATE c SET n = 2',
    ],
  },
  {
    title: "a trigger that changes a parent's key repeatedly, for children without a key",
    isAffected: !isMysql8,
    statements: [
      ...family(''),
      'INSERT INTO c VALUES (1, 1, 1), (2, 1, 1), (3, 1, 1)',
      'CREATE TRIGGER g BEFORE UPDATE ON c FOR EACH ROW UPDATE p SET id = id + 1',
      'UPDATE c SET n = 2',
    ],
  },
  {
    title: 'an ALTER TABLE that numbers rows which the replica stores in another order',
    statements: [
      'CREATE TABLE t (n INT)',
      'INSERT INTO t VALUES (2), (1)',
      // Overlapping transactions have the same effect.
      'SET sql_log_bin = 0; ALTER TABLE t ORDER BY n; SET sql_log_bin = 1',
      "PREPARE s FROM 'ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY'; EXECUTE s",
    ],
  },
  {
    title: 'the table options of a prepared CREATE TABLE … SELECT under sql_mode = ANSI',
    statements: [
      'SET sql_mode = ANSI',
      "PREPARE s FROM 'CREATE TABLE t ROW_FORMAT = COMPACT SELECT 1 AS id'; EXECUTE s",
    ],
  },
  {
    title: 'a partition bound with an accent, from a latin1 session',
    statements: [
      'SET NAMES latin1',
      "CREATE TABLE t (v VARCHAR(40)) PARTITION BY LIST COLUMNS (v) (PARTITION a VALUES IN ('é'))",
      "INSERT IGNORE INTO t VALUES ('é'), ('Ã©')",
    ],
  },
  {
    title: "a REVOKE of a column's privilege that was granted together with the table's",
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY)',
      'CREATE USER clerk',
      'GRANT SELECT, SELECT (id) ON t TO clerk',
      'REVOKE SELECT (id) ON t FROM clerk',
      'DROP USER clerk',
    ],
  },
  {
    title: 'an empty password that is set by PREPARE',
    isAffected: isMysql8,
    statements: [
      "CREATE USER guest IDENTIFIED BY 'p'",
      `PREPARE s FROM "ALTER USER guest IDENTIFIED BY ''"; EXECUTE s`,
    ],
  },
];

describe.for(issues)('known issue %$', ({ title, statements, isAffected = true }) => {
  let result: unknown;
  beforeAll(async () => {
    result = await pair.run([...inEmptySchema, ...statements]);
  });

  (isAffected ? test.fails : test)(`a replica follows ${title}`, () => {
    expect(result).toMatchObject({ stopped: [], mismatch: null });
  });
});
