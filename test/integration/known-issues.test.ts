import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ignoringError } from '../replay/replay-case.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { scalar, startPrimary } from './source-support.ts';

// The faults in docs/known-issues.md that a single plain MySQL has too. Each test asserts the
// correct result, and is expected to fail. Its SQL runs in a hook, so that an error there cannot
// pass for the expected failure.

let mysql: TestMySql;
beforeAll(async () => {
  mysql = await startPrimary(1);
});
afterAll(() => mysql?.[Symbol.asyncDispose]());

/** Returns two values that a correct server would make equal. */
type Observation = (session: Connection) => Promise<readonly [unknown, unknown]>;

interface KnownIssue {
  readonly title: string;
  readonly setUp: readonly string[];
  readonly observe: Observation;
}

const parent = ['CREATE TABLE p (id INT PRIMARY KEY)', 'INSERT INTO p VALUES (1), (2)'];
const cascade = 'FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE';

const issues: readonly KnownIssue[] = [
  {
    title: 'a row that a cascade deletes during its own update is in all indexes or in none',
    setUp: [
      ...parent,
      `CREATE TABLE t (id INT PRIMARY KEY, p INT, n INT, KEY k (p), ${cascade})`,
      'INSERT INTO t VALUES (1, 1, 0)',
      'CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW DELETE FROM p WHERE id = 1',
      ...ignoringError('UPDATE t SET n = 1 WHERE id = 1'),
    ],
    observe: bothOf(
      'SELECT SUM(p) FROM t FORCE INDEX (k)',
      'SELECT SUM(p) FROM t IGNORE INDEX (k)',
    ),
  },
  {
    title: 'an index on an expression finds a row that was written in another time zone',
    setUp: [
      'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, KEY k ((DATE(at))))',
      "SET time_zone = '+09:00'",
      "INSERT INTO t VALUES (1, '2026-01-02 05:00')",
      "SET time_zone = '+00:00'",
    ],
    observe: bothOf(
      "SELECT COUNT(*) FROM t FORCE INDEX (k) WHERE DATE(at) = '2026-01-01'",
      "SELECT COUNT(*) FROM t IGNORE INDEX (k) WHERE DATE(at) = '2026-01-01'",
    ),
  },
  {
    title: 'DAYNAME in a generated column takes the locale of the session that writes',
    setUp: [
      'CREATE TABLE t (d DATE PRIMARY KEY, name TEXT AS (DAYNAME(d)) STORED)',
      'SELECT * FROM t',
      "SET lc_time_names = 'de_DE'",
      "INSERT INTO t (d) VALUES ('2026-01-01')",
    ],
    observe: bothOf('SELECT name FROM t', "SELECT DAYNAME('2026-01-01')"),
  },
  {
    title: 'a server that loads the grant tables again, as at a restart, shows the same grants',
    setUp: [
      'CREATE USER unflushed',
      "UPDATE mysql.user SET Process_priv = 'Y' WHERE User = 'unflushed'",
    ],
    observe: async (session) => {
      const before = await scalar(session, 'SHOW GRANTS FOR unflushed');
      await session.query('FLUSH LOCAL PRIVILEGES');
      return [await scalar(session, 'SHOW GRANTS FOR unflushed'), before];
    },
  },
];

describe.for(issues)('known issue %$', ({ title, setUp, observe }) => {
  let observed: readonly [unknown, unknown];
  beforeAll(async () => {
    await using session = await mysql.connect();
    await session.query(`SET NAMES utf8mb4; DROP DATABASE IF EXISTS app;
      CREATE DATABASE app CHARSET utf8mb4; USE app`);
    for (const sql of setUp) await session.query(sql);
    observed = await observe(session);
  });

  test.fails(title, () => {
    expect(observed[0]).toEqual(observed[1]);
  });
});

function bothOf(one: string, other: string): Observation {
  return async (session) => [await scalar(session, one), await scalar(session, other)];
}
