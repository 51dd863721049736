import type { ReplayCase } from '../replay-case.ts';

// One statement that writes several times, and work that is undone in part.

const tables: readonly string[] = [
  'CREATE TABLE t (id INT PRIMARY KEY)',
  'CREATE TABLE audit (id INT PRIMARY KEY)',
];

export const programCases: readonly ReplayCase[] = [
  {
    name: 'ROLLBACK TO a savepoint that precedes the first write',
    report: 'https://bugs.mysql.com/bug.php?id=55704',
    statements: [
      ...tables,
      'BEGIN',
      'SAVEPOINT s',
      'INSERT INTO t VALUES (1)',
      'ROLLBACK TO s',
      'INSERT INTO t VALUES (2)',
      'COMMIT',
    ],
  },
  {
    name: 'ROLLBACK TO a savepoint inside a trigger',
    statements: [
      ...tables,
      `CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW BEGIN
        SAVEPOINT s; INSERT INTO audit VALUES (-NEW.id); ROLLBACK TO s;
        INSERT INTO audit VALUES (NEW.id); END`,
      'INSERT INTO t VALUES (1), (2)',
    ],
  },
  {
    name: 'Function that handles the error of a half-done INSERT',
    statements: [
      ...tables,
      `CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN
        DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;
        INSERT INTO audit VALUES (1), (2), (1); RETURN 1; END`,
      'INSERT INTO t VALUES (f())',
    ],
  },
  {
    name: 'Trigger that writes for a row that INSERT IGNORE skips',
    statements: [
      ...tables,
      'CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW REPLACE INTO audit VALUES (NEW.id)',
      'INSERT IGNORE INTO t VALUES (1), (1), (2)',
    ],
  },
  {
    name: 'Trigger that turns foreign_key_checks off for one write',
    statements: [
      ...tables,
      'ALTER TABLE audit ADD FOREIGN KEY (id) REFERENCES t (id)',
      `CREATE TRIGGER note AFTER INSERT ON t FOR EACH ROW BEGIN
        SET foreign_key_checks = 0; INSERT INTO audit VALUES (-NEW.id);
        SET foreign_key_checks = 1; END`,
      'INSERT INTO t VALUES (1), (2)',
    ],
  },
  {
    name: 'UPDATE that reaches one row under two aliases',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, total INT AS (a + b) STORED)',
      'INSERT INTO t (id, a, b) VALUES (1, 0, 0), (2, 0, 0)',
      'UPDATE t x JOIN t y ON x.id <= y.id SET x.a = x.a + 1, y.b = y.b + 2',
    ],
  },
];
