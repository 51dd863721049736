import type { ReplayCase } from '../replay-case.ts';

// A replica runs DDL again, from text that the source has sometimes written itself.

export const definitionCases: readonly ReplayCase[] = [
  {
    name: 'CREATE TABLE … SELECT with an aggregate',
    statements: [
      'CREATE TABLE s (id INT PRIMARY KEY, u INT)',
      'INSERT INTO s VALUES (1, 1), (2, 1)',
      'CREATE TABLE r SELECT u, MAX(id) m FROM s GROUP BY u',
    ],
  },
  {
    name: 'CREATE TABLE … LIKE a temporary latin1 table',
    report: 'https://bugs.mysql.com/bug.php?id=107677',
    statements: [
      'CREATE TEMPORARY TABLE tmp (id INT PRIMARY KEY, name VARCHAR(20)) CHARACTER SET latin1',
      'CREATE TABLE t LIKE tmp',
      "INSERT INTO t VALUES (1, 'Köln')",
    ],
  },
  {
    name: 'Procedure with an accent in its COMMENT, in a latin1 session',
    statements: ['SET NAMES latin1', "CREATE PROCEDURE p() COMMENT 'café' DO 1"],
  },
  {
    name: 'CREATE TABLE … SELECT with a column name in GBK',
    report: 'https://bugs.mysql.com/bug.php?id=73091',
    statements: ['SET NAMES gbk', 'CREATE TABLE t (id INT PRIMARY KEY) SELECT 1 AS id, 2 AS `表`'],
  },
  {
    name: 'View and trigger with accents in their names, in a latin1 session',
    report: 'https://bugs.mysql.com/bug.php?id=59124',
    statements: [
      'SET NAMES latin1',
      'CREATE TABLE t (id INT PRIMARY KEY)',
      'CREATE VIEW `größe` (`maß`) AS SELECT id FROM t',
      'CREATE TRIGGER `prüfe` BEFORE INSERT ON t FOR EACH ROW DO 1',
    ],
  },
  {
    name: 'DROP TABLE of a name with an accent, in a latin1 session',
    statements: [
      'SET NAMES latin1',
      'CREATE TABLE `büro` (id INT PRIMARY KEY)',
      'DROP TABLE `büro`',
    ],
  },
  {
    name: 'CREATE TABLE … SELECT with a backslash in a default, under NO_BACKSLASH_ESCAPES',
    statements: [
      "SET sql_mode = 'NO_BACKSLASH_ESCAPES'",
      "CREATE TABLE t (id INT PRIMARY KEY, path VARCHAR(9) DEFAULT 'c:\\dir') SELECT 1 AS id",
    ],
  },
  {
    name: 'CREATE TABLE … SELECT with a TIMESTAMP default in another time zone',
    statements: [
      "SET time_zone = '+09:00'",
      "CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP DEFAULT '2026-01-02 01:00') SELECT 1 AS id",
    ],
  },
  {
    name: 'ADD COLUMN with the current time as its default, in another time zone',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY)',
      'INSERT INTO t VALUES (1)',
      "SET time_zone = '+09:00'",
      'ALTER TABLE t ADD at DATETIME(6) DEFAULT NOW(6)',
    ],
  },
  {
    name: 'RENAME TABLE while a temporary table has the same name',
    statements: [
      'CREATE TABLE t (id INT PRIMARY KEY)',
      'CREATE TEMPORARY TABLE t (id INT PRIMARY KEY)',
      'RENAME TABLE t TO u',
      'INSERT INTO u VALUES (1)',
    ],
  },
  {
    name: 'CREATE TABLE that needs innodb_strict_mode = OFF',
    statements: [
      'SET innodb_strict_mode = OFF',
      'CREATE TABLE t (id INT PRIMARY KEY) ROW_FORMAT = COMPACT KEY_BLOCK_SIZE = 4',
    ],
  },
  {
    name: 'CREATE EVENT whose schedule reads a user variable',
    statements: [
      'SET @days = 3',
      "CREATE EVENT e ON SCHEDULE EVERY @days DAY STARTS '2037-01-01' DO DO 1",
    ],
  },
  {
    name: 'CREATE TABLE … LIKE a temporary table with two emojis in an ENUM',
    statements: [
      "CREATE TEMPORARY TABLE tmp (id INT PRIMARY KEY, vote ENUM('👍', '👎'))",
      'CREATE TABLE t LIKE tmp',
    ],
  },
];
