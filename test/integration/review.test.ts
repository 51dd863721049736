import { escape as quote } from 'mysql2';
import type { Connection } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { database } from '../oracle/statement.ts';
import { eventually } from '../support/eventually.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { inEmptySchema } from './fed-pair.ts';
import { startReviewedPair } from './reviewed-pair.ts';
import { scalar } from './source-support.ts';

// The leader completes what MySQL has left out of its binlog, or rejects the statement. No proxy
// takes part here, so each statement is one that the proxy could not see.

const isMysql8 = (await testInstallation()).version.startsWith('8.');
const followed = { stopped: [], retried: [], mismatch: null };

let pair: Awaited<ReturnType<typeof startReviewedPair>>;
beforeAll(async () => {
  pair = await startReviewedPair();
});
afterAll(() => pair.close());
beforeEach(async () => {
  await pair.run(inEmptySchema);
  await pair.onReplica.query(`USE ${database}; SET time_zone = '+00:00'`);
  await pair.onPrimary.query(`USE ${database}; SET time_zone = '+00:00'`);
  pair.takeVerdicts();
});

const run = (...statements: string[]) =>
  pair.run([`USE ${database}`, 'SET NAMES utf8mb4', ...statements]);
const prepared = (sql: string) => `PREPARE s FROM ${quote(sql)}; EXECUTE s`;
const inProcedure = (sql: string) => `CREATE PROCEDURE p() ${sql}; CALL p()`;
const dynamic = (sql: string) => inProcedure(`BEGIN ${prepared(sql)}; END`);

async function session(): Promise<Connection> {
  const connection = await pair.session();
  await connection.query(`USE ${database}`);
  return connection;
}

/** The value on the primary, which the replica must have too. */
async function onBoth(sql: string): Promise<unknown> {
  const value = await scalar(pair.onPrimary, sql);
  expect(await scalar(pair.onReplica, sql)).toEqual(value);
  return value;
}

/** What a new row of `t` gets on each server, without a write to it. */
async function inNewRow(expression: string, values = '() VALUES ()'): Promise<unknown> {
  const results = [];
  for (const server of [pair.onPrimary, pair.onReplica]) {
    await server.query(`CREATE TEMPORARY TABLE copy SELECT * FROM t LIMIT 0;
      INSERT INTO copy ${values}`);
    results.push(await scalar(server, `SELECT GROUP_CONCAT(${expression}) FROM copy`));
    await server.query('DROP TEMPORARY TABLE copy');
  }
  expect(results[1]).toEqual(results[0]);
  return results[0];
}

describe('an ALTER TABLE that numbers rows', () => {
  const numbering = 'ALTER TABLE t ADD id INT AUTO_INCREMENT PRIMARY KEY';
  const keyless = 'CREATE TABLE t (name VARCHAR(9))';
  const filled = [keyless, "INSERT INTO t VALUES ('bob'), ('ann')", "INSERT INTO t VALUES ('al')"];

  async function fillByOverlappingTransactions(): Promise<void> {
    await run(keyless);
    await using first = await session();
    await first.query("BEGIN; INSERT INTO t VALUES ('ann')");
    await run("INSERT INTO t VALUES ('bob')");
    await first.query('COMMIT');
  }

  test.for([
    ['PREPARE', prepared],
    ['a procedure', inProcedure],
    ['dynamic SQL in a procedure', dynamic],
  ] as const)('is rejected after overlapping inserts without a key, in %s', async ([, send]) => {
    await fillByOverlappingTransactions();
    // The replica's numbers show why.
    expect((await run(send(numbering))).mismatch).not.toBeNull();
    expect(pair.takeRejections()).toMatchObject([
      { isCertain: true, event: null, reason: expect.stringContaining(`${database}.t is refused`) },
    ]);
  });

  test.for([
    ['an update', ["UPDATE t SET name = 'x' LIMIT 1"]],
    ['a delete', ['DELETE FROM t LIMIT 1']],
    ['a sort that may have ties', ['ALTER TABLE t ORDER BY name']],
    ['a rename', ['RENAME TABLE t TO u, u TO t']],
  ] as const)('is rejected after %s of a table without a key', async ([, statements]) => {
    await run(...filled, ...statements, numbering);
    expect(pair.takeRejections()).toHaveLength(1);
  });

  test('is rejected for an old table, also after a CREATE TABLE IF NOT EXISTS', async () => {
    await run(...filled);
    pair.review.begin();
    await run('CREATE TABLE IF NOT EXISTS t (name VARCHAR(9))', numbering);
    await run('DROP TABLE t', ...filled);
    pair.review.begin();
    await run("CREATE TABLE IF NOT EXISTS t SELECT 'x' AS name", numbering);
    expect(pair.takeRejections()).toHaveLength(2);
  });

  test.for([
    ['is empty', [keyless]],
    ['one session has filled', [...filled, 'ALTER TABLE t ADD n INT, ADD INDEX (name)']],
    ['was created from a query', ["CREATE TABLE t SELECT 'bob' AS name UNION ALL SELECT 'ann'"]],
    ['was truncated', [...filled, 'DELETE FROM t LIMIT 1', 'TRUNCATE t', filled[1] ?? '']],
    [
      'has lost its key',
      [
        'CREATE TABLE t (name CHAR(9) PRIMARY KEY)',
        ...filled.slice(1),
        "UPDATE t SET name = 'z' LIMIT 1",
        'ALTER TABLE t DROP PRIMARY KEY',
      ],
    ],
    [
      'has a unique key without NULL',
      [
        'CREATE TABLE t (name CHAR(9) NOT NULL UNIQUE)',
        ...filled.slice(1),
        'DELETE FROM t LIMIT 1',
      ],
    ],
  ] as const)('passes for a table that %s', async ([, statements]) => {
    expect(await run(...statements, inProcedure(numbering))).toMatchObject(followed);
    expect(pair.takeVerdicts()).toEqual([]);
  });

  describe('of a table with a counter', () => {
    const counted = [
      'CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY)',
      'INSERT INTO t VALUES (), ()',
      'BEGIN; INSERT INTO t VALUES (); ROLLBACK',
    ];
    const replacing = 'ALTER TABLE t MODIFY id INT, ADD n INT AUTO_INCREMENT UNIQUE';

    test('is rejected if the numbers begin at that counter', async () => {
      expect((await run(...counted, replacing)).mismatch).not.toBeNull();
      expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringMatching(/counter/) }]);
    });

    test.for([
      `${replacing}, AUTO_INCREMENT = 7`,
      'ALTER TABLE t MODIFY ID BIGINT AUTO_INCREMENT',
      'ALTER TABLE t CHANGE id n BIGINT AUTO_INCREMENT',
      'ALTER TABLE t DROP id, ADD n SERIAL',
    ])('passes as %s', async (sql) => {
      expect(await run(...counted, sql)).toMatchObject(followed);
      expect(pair.takeVerdicts()).toEqual([]);
    });
  });

  test('is rejected with several read threads', async () => {
    await run(...filled, 'SET innodb_parallel_read_threads = 4', numbering);
    expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringMatching(/threads/) }]);
  });

  test('names the scheduled event that runs it, and not one that runs beside it', async () => {
    await fillByOverlappingTransactions();
    await pair.onPrimary.query('SET GLOBAL event_scheduler = ON');
    await run(
      `CREATE PROCEDURE inner_one() BEGIN ${prepared(numbering)}; END`,
      'CREATE PROCEDURE outer_one() BEGIN DO SLEEP(1.5); CALL inner_one(); END',
      'CREATE PROCEDURE beat() DO 0',
      'CREATE EVENT migrate ON SCHEDULE EVERY 1 DAY DO CALL outer_one()',
      'CREATE EVENT heartbeat ON SCHEDULE EVERY 1 SECOND DO CALL beat()',
    );
    const rejection = await eventually(
      async () => pair.takeRejections()[0] ?? null,
      'the event has run',
    );
    await pair.onPrimary.query('SET GLOBAL event_scheduler = OFF');
    expect(rejection.event).toBe(`\`${database}\`.\`migrate\``);
  });
});

describe('a CREATE TABLE that MySQL prints for the binlog', () => {
  const defaultOf = async (column: string, table: string) =>
    Number(await onBoth(`SELECT DEFAULT(${column}) * 1e0 FROM ${table} LIMIT 1`));
  const withKey = ['SET sql_generate_invisible_primary_key = ON'];

  test.for([
    ['1.2345678', 1.2345678],
    ['- 99999.99 NOT NULL', -99999.99],
    ["'16777215' COMMENT 'x'", 16777215],
    ['/* one */ 1.0000001e-3', 1.0000001e-3],
    ['0x0123457', 0x0123457],
  ] as const)('keeps the FLOAT default %s', async ([literal, value]) => {
    const column = `(f FLOAT DEFAULT ${literal})`;
    await run(
      dynamic(`CREATE TABLE t ${column} SELECT 1 AS id`),
      ...withKey,
      `CREATE TABLE u ${column}`,
      'INSERT INTO u () VALUES ()',
    );
    for (const table of ['t', 'u']) expect(await defaultOf('f', table)).toBe(Math.fround(value));
  });

  test('is left as it is if its FLOAT defaults are exact, or come from the query', async () => {
    await run(
      'CREATE TABLE source (g FLOAT DEFAULT 1.2345678); INSERT INTO source () VALUES ()',
      'CREATE TABLE t (f FLOAT DEFAULT 1.5) SELECT * FROM source',
    );
    expect(await defaultOf('g', 't')).toBe(Math.fround(1.23457));
    expect(pair.takeVerdicts()).toEqual([]);
  });

  test('is completed in its first entry if its rows take several', async () => {
    const result = await run(
      `CREATE TABLE t (f FLOAT DEFAULT 1.2345678) WITH RECURSIVE n (id) AS
        (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 40) SELECT id, REPEAT('x', 100000) AS pad FROM n`,
    );
    expect(result).toMatchObject(followed);
    expect(await defaultOf('f', 't')).toBe(Math.fround(1.2345678));
  });

  const members = "ENUM('👍', '👎', 'it''s \\\\ 🙂', '?')";
  const bytes = 'F09F918D,F09F918E,69742773205C20F09F9982,3F';
  const numbers = '(v) VALUES (1), (2), (3), (4)';

  test.for([
    ['its own text', [`CREATE TABLE t (v ${members}) SELECT 1 AS id LIMIT 0`]],
    ['its own text, with a generated key', [...withKey, `CREATE TABLE t (v ${members})`]],
    [
      'hexadecimal literals',
      [
        "CREATE TABLE t (v ENUM(0xF09F918D, x'F09F918E', 'it''s \\\\ 🙂', '?')) SELECT 1 AS id LIMIT 0",
      ],
    ],
    [
      'another table, through a view',
      [
        `CREATE TABLE source (e ${members}); CREATE VIEW renamed AS SELECT e AS v FROM source`,
        inProcedure('CREATE TABLE t SELECT * FROM renamed'),
      ],
    ],
  ] as const)('keeps emoji members without rows, from %s', async ([, statements]) => {
    expect(await run(...statements)).toMatchObject(followed);
    expect(await inNewRow('HEX(v)', numbers)).toBe(bytes);
    expect(pair.takeRejections()).toEqual([]);
  });

  test('keeps the emoji of a SET in another character set', async () => {
    await run("CREATE TABLE t (v SET('👍', 'a') CHARSET utf16) SELECT 1 AS id LIMIT 0");
    expect(await inNewRow('HEX(v)', '(v) VALUES (1)')).toBe('D83DDC4D');
  });

  test.for([
    ['a temporary table', [`CREATE TEMPORARY TABLE a (v ${members})`, 'CREATE TABLE t LIKE a']],
    [
      'two tables that print alike',
      [
        "CREATE TABLE a (v ENUM('👍')); CREATE TABLE b (w ENUM('👎'))",
        'CREATE TABLE t SELECT v FROM a, b',
      ],
    ],
  ] as const)('is rejected if its emoji members come from %s', async ([, statements]) => {
    await run(...statements);
    expect(pair.takeRejections()).toMatchObject([
      { reason: expect.stringMatching(/members of v/) },
    ]);
  });

  test.for(['CHARSET latin1', 'COLLATE utf8mb4_bin', 'CHARSET utf8mb4'])(
    'keeps the %s of a temporary table that it copies',
    async (option) => {
      for (const columns of ['id INT', 'id INT, v CHAR(1)']) {
        const result = await run(
          'DROP TABLE IF EXISTS t',
          `CREATE TEMPORARY TABLE pattern (${columns}) ${option}`,
          prepared('CREATE TABLE t LIKE pattern'),
        );
        expect(result).toMatchObject(followed);
        await onBoth(
          "SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_NAME = 't'",
        );
      }
      expect(pair.takeRejections()).toEqual([]);
    },
  );

  test('keeps its character set under the SQL mode ANSI', async () => {
    const sql =
      "CREATE TABLE t (id INT AUTO_INCREMENT KEY COMMENT 'x') CHARSET latin1 SELECT 1 AS n";
    expect(await run('SET sql_mode = ANSI', prepared(sql))).toMatchObject(followed);
    expect(pair.takeRejections()).toEqual([]);
  });

  test.for([
    ['CREATE TABLE t ROW_FORMAT = COMPACT SELECT 1 AS id'],
    ['CREATE TABLE t (id SERIAL) AUTO_INCREMENT = 50 SELECT 1 AS n LIMIT 0'],
    ['CREATE TABLE t (id INT, KEY (id) INVISIBLE) SELECT 1 AS id'],
    ["CREATE TEMPORARY TABLE pattern (id INT) COMMENT 'x'", 'CREATE TABLE t LIKE pattern'],
  ])('is rejected under the SQL mode ANSI as %s', async (statements) => {
    await run('SET sql_mode = ANSI', ...statements);
    expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringMatching(/ANSI/) }]);
  });

  if (!isMysql8)
    test('is rejected for a UNION of a VECTOR with NULL', async () => {
      await run('CREATE TABLE s (v VECTOR(2))', 'CREATE TABLE t SELECT v FROM s UNION SELECT NULL');
      expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringMatching(/VECTOR/) }]);
    });
});

test('a prepared event keeps the time zone of its session', async () => {
  const schedule = "SELECT CONCAT(TIME_ZONE, ' ', STARTS) FROM information_schema.EVENTS";
  const every = (day: number) => `EVENT e ON SCHEDULE EVERY 1 DAY STARTS '2037-01-0${day}'`;
  const creating = run("SET time_zone = '+09:00'", prepared(`CREATE ${every(1)} DO DO 0`));
  if (isMysql8) return expect(creating).rejects.toThrow('not supported in the prepared');
  await creating;
  expect(await onBoth(schedule)).toBe('+09:00 2037-01-01 00:00:00');
  await using other = await session();
  await other.query("SET time_zone = '-03:30'");
  await other.execute(`ALTER ${every(2)}`);
  await run();
  expect(await onBoth(schedule)).toBe('-03:30 2037-01-02 00:00:00');
});

describe('dynamic SQL that completes a refused schema', () => {
  test.for([
    ['CREATE TABLE u (d DATE, KEY ((DAYNAME(d))))', /table .*u is refused.*DATE_FORMAT/],
    ['CREATE INDEX k ON t ((DAYNAME(d)))', /table .*t is refused.*DATE_FORMAT/],
    ['ALTER TABLE t DROP PRIMARY KEY', /table .*t is refused/],
  ] as const)('is rejected: %s', async ([sql, reason]) => {
    await run('CREATE TABLE t (d DATE PRIMARY KEY, name TEXT AS (DAYNAME(d)) STORED)');
    await run('ALTER TABLE t ADD n INT', 'CREATE VIEW v AS TABLE t');
    expect(pair.takeRejections()).toEqual([]);
    await run(dynamic(sql));
    expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringMatching(reason) }]);
  });
});

describe('an account statement', () => {
  beforeEach(() =>
    run("DROP USER IF EXISTS guest, `o'é`", "CREATE USER guest IDENTIFIED BY 'p', `o'é`"),
  );
  const expired =
    "SELECT GROUP_CONCAT(password_expired ORDER BY user) FROM mysql.user WHERE user IN ('guest', 'o''é')";

  test('keeps an empty password apart from an expired one', async () => {
    const plugin = 'IDENTIFIED WITH caching_sha2_password';
    await run(prepared(`ALTER USER guest IDENTIFIED BY '', \`o'é\` ${plugin}`));
    expect(await onBoth(expired)).toBe('N,Y');
    await run(`ALTER USER guest ${plugin}, \`o'é\` IDENTIFIED BY ''`);
    expect(await onBoth(expired)).toBe('Y,N');
  });

  test('keeps an empty password that an account gives itself', async () => {
    await using guest = await pair.session({ user: 'guest', password: 'p' });
    await guest.query("ALTER USER USER() IDENTIFIED BY '' REPLACE 'p'");
    await run();
    expect(await onBoth(expired)).toBe('N,N');
  });

  test("keeps a column's privilege that is granted together with the table's", async () => {
    const result = await run(
      'CREATE TABLE t (id INT PRIMARY KEY, `é` INT)',
      "GRANT UPDATE (id) ON t TO `o'é`",
      "GRANT SELECT, SELECT (id, `é`), UPDATE ON t TO guest, `o'é`",
      'REVOKE SELECT (id) ON t FROM guest',
    );
    expect(result).toMatchObject(followed);
    const columns = `SELECT GROUP_CONCAT(user, ' ', column_name, ' ', column_priv
      ORDER BY user, HEX(column_name) SEPARATOR '; ') FROM mysql.columns_priv`;
    expect(await onBoth(columns)).toBe("guest é Select; o'é id Select,Update; o'é é Select");
  });
});

describe('a functional index that depends on the time zone', () => {
  const tables = [
    'CREATE TABLE other (id SERIAL, pad LONGTEXT)',
    'CREATE TABLE t (id SERIAL, at TIMESTAMP NULL, KEY k ((DATE(at))))',
  ];
  const write = (pad: string) =>
    `BEGIN; INSERT INTO other (pad) VALUES (${pad}); INSERT INTO t (at) VALUES ('2026-01-02 05:00'); COMMIT`;
  const found = async (zone: string) => {
    for (const server of [pair.onPrimary, pair.onReplica])
      await server.query(`SET time_zone = '${zone}'`);
    return await onBoth("SELECT COUNT(*) FROM t FORCE INDEX (k) WHERE DATE(at) = '2026-01-02'");
  };

  test.for([
    ['+09:00', "'small'"],
    ['+11:00', "REPEAT('x', 3000000)"],
  ] as const)(
    'gets its entries at %s after a write of %s to another table',
    async ([zone, pad]) => {
      await run(...tables, `SET time_zone = '${zone}'`, write(pad), write(pad));
      expect(await found(zone)).toBe('2');
    },
  );

  test.for(['INT', 'FLOAT DEFAULT 1.2345678'])(
    'gets its entries in CREATE TABLE … SELECT, beside a column %s',
    async (type) => {
      await run(
        "SET time_zone = '+10:00'",
        'CREATE TABLE s (id INT PRIMARY KEY, at TIMESTAMP NULL)',
        "INSERT INTO s VALUES (1, '2026-01-02 05:00')",
        `CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, f ${type}, KEY k ((DATE(at)))) TABLE s`,
      );
      expect(await found('+10:00')).toBe('1');
      await onBoth('SELECT 0e0 + DEFAULT(f) FROM t');
    },
  );

  test('is noticed when it is added to a table that has been written', async () => {
    await run(
      tables[0] ?? '',
      'CREATE TABLE t (id SERIAL, at TIMESTAMP NULL)',
      "SET time_zone = '+12:00'",
      write("''"),
      'DELETE FROM t',
      'CREATE INDEX k ON t ((DATE(at)))',
      write("''"),
    );
    expect(await found('+12:00')).toBe('1');
  });

  test('gets the zone of earlier writers while an account statement blocks the question', async () => {
    await run(...tables, "SET time_zone = '+08:00'", write("''"));
    const blocked = await blockPrivilegesInNextReview();
    await run("SET time_zone = '+08:00'", write("''"));
    await blocked.statement;
    expect(await found('+08:00')).toBe('2');
  });

  test('leaves the transactions of other tables as they are', async () => {
    await run(...tables, "SET time_zone = '+09:00'", "INSERT INTO other (pad) VALUES ('')");
    expect(pair.takeVerdicts()).toEqual([]);
  });
});

/** The statement locks the privileges, and then waits behind the reviewed one for its commit. */
async function blockPrivilegesInNextReview() {
  const other = await session();
  const blocked = { statement: Promise.resolve() as Promise<unknown> };
  const locked = `SELECT COUNT(*) FROM performance_schema.metadata_locks
    WHERE OBJECT_TYPE = 'ACL CACHE' AND LOCK_TYPE = 'EXCLUSIVE' AND LOCK_STATUS = 'GRANTED'`;
  pair.hooks.beforeReview = async () => {
    blocked.statement = other.query('CREATE USER IF NOT EXISTS latecomer').then(() => other.end());
    await eventually(
      async () => (await scalar(pair.onPrimary, locked)) === '1' || null,
      'it has the lock',
    );
  };
  return blocked;
}

test('a statement whose question waits for a later one is rejected, but not for good', async () => {
  await using connection = await session();
  await connection.query('CREATE TEMPORARY TABLE pattern (id INT)');
  const blocked = await blockPrivilegesInNextReview();
  await connection.query('CREATE TABLE t LIKE pattern');
  await blocked.statement;
  expect(pair.takeRejections()).toMatchObject([{ isCertain: false }]);
  await connection.query('CREATE TABLE u LIKE pattern');
  expect(pair.takeRejections()).toEqual([]);
});

test.for([
  ['block_encryption_mode', "ALTER TABLE t ADD c BLOB AS (AES_ENCRYPT(a, 'k')) STORED"],
  ['CURRENT_ROLE', 'ALTER TABLE t ADD c TEXT DEFAULT (CURRENT_ROLE())'],
  ['SYSDATE', 'CREATE EVENT e ON SCHEDULE AT SYSDATE() + INTERVAL 1 DAY DO DO 0'],
  [
    'div_precision_increment',
    'SET div_precision_increment = 9; ALTER TABLE t ADD c DOUBLE AS (a / 7) STORED',
  ],
  [
    'partition bound',
    "SET NAMES latin1; CREATE TABLE u (v CHAR(9)) PARTITION BY LIST COLUMNS (v) (PARTITION a VALUES IN ('é'))",
  ],
])('DDL that a replica would run differently is rejected: %s', async ([cause = '', sql = '']) => {
  await run('CREATE TABLE t (a INT PRIMARY KEY); INSERT INTO t VALUES (1)', sql);
  expect(pair.takeRejections()).toMatchObject([{ reason: expect.stringContaining(cause) }]);
});
