import { readFile, stat } from 'node:fs/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { assert } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { ignoringError } from '../replay/replay-case.ts';
import { type TestMySql, testInstallation } from '../support/mysql-server.ts';
import { scalar, startPrimary } from './source-support.ts';

// The faults of MySQL behind docs/known-issues.md that one server can show. Each test asserts the
// correct result, and is expected to fail. Its SQL runs in a hook, so that an error there cannot
// pass for the expected failure.

const isMysql8 = (await testInstallation()).version.startsWith('8.');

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
  readonly isAffected?: boolean;
}

const parent = ['CREATE TABLE p (id INT PRIMARY KEY)', 'INSERT INTO p VALUES (1), (2)'];
const cascade = 'FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE';

const issues: readonly KnownIssue[] = [
  {
    title: 'rows that stay after ROLLBACK TO in the trigger of a failed statement are logged',
    setUp: [
      'CREATE TABLE t (id INT PRIMARY KEY)',
      'CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN SAVEPOINT s; ROLLBACK TO s; END',
      `CREATE PROCEDURE attempt() BEGIN
        DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0; INSERT INTO t VALUES (1), (2), (2); END`,
    ],
    observe: changedAndLogged(['BEGIN', 'CALL attempt()', 'COMMIT']),
  },
  {
    title: 'rows that a cascade deletes before a handler hides its error are logged',
    isAffected: isMysql8,
    setUp: [
      ...parent,
      `CREATE TABLE t (id INT PRIMARY KEY, p INT, a INT, KEY ((1 / a)), ${cascade})`,
      'INSERT IGNORE INTO t VALUES (1, 1, 0)',
      `CREATE FUNCTION f() RETURNS INT BEGIN
        DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0; DELETE FROM p WHERE id = 1; RETURN 1; END`,
    ],
    observe: changedAndLogged(['SELECT f()']),
  },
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
    title: 'CREATE TABLE … SELECT logs all digits of a FLOAT default',
    setUp: ['CREATE TABLE t (v FLOAT DEFAULT 1.2345678) SELECT 1 AS id FROM DUAL WHERE FALSE'],
    observe: loggedAndOriginal('v + 0'),
  },
  {
    title: 'CREATE TABLE … SELECT of no rows logs an emoji in an ENUM',
    setUp: ["CREATE TABLE t (v ENUM('👍') NOT NULL) SELECT 1 AS id FROM DUAL WHERE FALSE"],
    observe: loggedAndOriginal('HEX(v)'),
  },
  {
    title: 'CREATE TABLE … LIKE logs the character set of a temporary table',
    setUp: [
      'CREATE TEMPORARY TABLE pattern (id INT, v CHAR(1)) CHARSET latin1',
      'CREATE TABLE t LIKE pattern',
    ],
    observe: loggedAndOriginal('CHARSET(v)'),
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
  ...(isMysql8
    ? []
    : [
        {
          title: 'CREATE TABLE … SELECT logs a valid type for a UNION of a VECTOR with NULL',
          setUp: [
            'CREATE TABLE s (id INT, v VECTOR(2))',
            'CREATE TABLE t SELECT id, v FROM s UNION ALL SELECT 1, NULL',
          ],
          observe: loggedAndOriginal('id'),
        },
        {
          title: 'a prepared CREATE EVENT logs its time zone, as it does when it is sent as text',
          setUp: ["SET time_zone = '+07:13'"],
          observe: zoneOfEventIsLogged,
        },
      ]),
];

describe.for(issues)('known issue %$', ({ title, setUp, observe, isAffected = true }) => {
  let observed: readonly [unknown, unknown];
  beforeAll(async () => {
    await using session = await mysql.connect();
    await session.query(`SET NAMES utf8mb4; DROP DATABASE IF EXISTS app;
      CREATE DATABASE app CHARSET utf8mb4; USE app`);
    for (const sql of setUp) await session.query(sql);
    observed = await observe(session);
  });

  (isAffected ? test.fails : test)(title, () => {
    expect(observed[0]).toEqual(observed[1]);
  });
});

function bothOf(one: string, other: string): Observation {
  return async (session) => [await scalar(session, one), await scalar(session, other)];
}

/** Whether the binlog names the session's zone: for a prepared statement, and for its text. */
async function zoneOfEventIsLogged(session: Connection): Promise<readonly [boolean, boolean]> {
  const path = `${await scalar(session, 'SELECT @@datadir')}${await scalar(session, 'SHOW BINARY LOG STATUS')}`;
  const isLogged = async (send: (sql: string) => Promise<unknown>): Promise<boolean> => {
    const { size } = await stat(path);
    await send("CREATE EVENT e ON SCHEDULE AT '2037-01-01' DO DO 0");
    const logged = (await readFile(path)).subarray(size);
    await session.query('DROP EVENT e');
    return logged.includes('+07:13');
  };
  return [
    await isLogged((sql) => session.execute(sql)),
    await isLogged((sql) => session.query(sql)),
  ];
}

/** Whether the statements change the number of rows in `t`, and whether they log anything. */
function changedAndLogged(statements: readonly string[]): Observation {
  const read = bothOf('SELECT COUNT(*) FROM t', 'SELECT @@GLOBAL.gtid_executed');
  return async (session) => {
    const before = await read(session);
    for (const sql of statements) await session.query(sql);
    const after = await read(session);
    return [after[0] !== before[0], after[1] !== before[1]];
  };
}

/** An expression on a new row of `t`: as the binlog defines that table, and as it really is. */
function loggedAndOriginal(expression: string): Observation {
  return async (session) => {
    const read = async (): Promise<unknown> => {
      await session.query('INSERT INTO t (id) VALUES (2)');
      return await scalar(session, `SELECT ${expression} FROM t WHERE id = 2`);
    };
    const [events] = await session.query<RowDataPacket[]>('SHOW BINLOG EVENTS');
    const logged = events
      .map(({ Info }) => String(Info))
      .findLast((sql) => sql.includes('CREATE TABLE'));
    assert(logged !== undefined, 'the binlog has the definition');
    const original = await read();
    await session.query('DROP TABLE t');
    return [
      await session.query(logged.replace(/ START TRANSACTION$/, '')).then(read, messageOf),
      original,
    ];
  };
}
