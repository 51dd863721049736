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
];
