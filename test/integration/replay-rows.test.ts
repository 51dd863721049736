import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseDecision } from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import { columnKinds } from '../node/changes/column-arbitraries.ts';
import { database } from '../oracle/statement.ts';
import { casesBySubject } from '../replay/cases.ts';
import { atOnce, numbers, useFedPair } from './fed-sessions.ts';
import { scalar } from './source-support.ts';
import '../support/property-seed.ts';

// A real replica behind the feed, compared with its primary after each session.

const { pair, run, logsCascades } = useFedPair();

const rowSubjects = Object.entries(casesBySubject).filter(
  ([subject]) => subject !== 'DDL' && subject !== 'Accounts',
);

describe.each(rowSubjects)('%s', (_, cases) => {
  test.each(cases.map(({ name, statements }) => [name, statements] as const))(
    'a replica follows: %s',
    async (_name, statements) => {
      const result = await run(...statements);
      expect(result).toEqual(atOnce);
    },
  );
});

const afterOtherWrite = (...statements: readonly string[]) => [
  'CREATE TABLE other (id INT PRIMARY KEY)',
  'BEGIN',
  'INSERT INTO other VALUES (1)',
  ...statements,
  'COMMIT',
];
function losePrimary() {
  pair().faults.isPrimaryLost = true;
  onTestFinished(() => {
    pair().faults.isPrimaryLost = false;
  });
}

describe('guesses', () => {
  const inZone = (zone: string, sql: string) => [
    `SET time_zone = ${zone}`,
    ...afterOtherWrite(sql),
    'DROP TABLE other',
  ];

  test.each([
    "DATETIME AS (body->>'$.sent')",
    "DATE AS (JSON_VALUE(body, '$.sent' RETURNING DATETIME))",
    "INT AS (TO_DAYS(body->>'$.sent'))",
    "INT AS (body->>'$.sent' < due)",
    // This definition names no conversion, so only the value shows that the zone matters.
    "CHAR(40) AS (LEAST(body->>'$.sent', paid))",
    "DATETIME AS (CONCAT(due, '+02:00'))",
  ])('a text with an offset is converted in the zone of its own session: %s', async (column) => {
    const insert = (id: number) =>
      `INSERT INTO t VALUES (${id}, '{"sent": "2026-01-01T20:00:00+00:00"}', '2026-01-02', '2026-01-03', DEFAULT)`;
    const result = await run(
      `CREATE TABLE t (id INT PRIMARY KEY, body JSON, due DATETIME, paid DATE, sent ${column} STORED)`,
      "SET time_zone = '+09:00'",
      insert(1),
      ...inZone('DEFAULT', insert(2)),
      ...inZone("'+05:00'", insert(3)),
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test.each(['', ', KEY (sent)'])('a large row gets the value of its own zone%s', async (index) => {
    const result = await run(
      `CREATE TABLE t (id INT PRIMARY KEY, body LONGTEXT, sent DATETIME AS (LEFT(body, 25)) STORED${index})`,
      ...afterOtherWrite(
        "SET time_zone = '+04:00'",
        "INSERT INTO t (id, body) VALUES (1, RPAD('2026-01-01T20:00:00+00:00', 300000, 'x'))",
        'SET time_zone = DEFAULT',
      ),
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test('a row above the size of an event gets the value of its own zone', async () => {
    const result = await run(
      'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, photo LONGBLOB, hour INT AS (HOUR(at)) STORED, KEY (hour))',
      ...afterOtherWrite(
        "SET time_zone = '+04:00'",
        "INSERT INTO t (id, at, photo) VALUES (1, NOW(), REPEAT('x', 18000000))",
        'SET time_zone = DEFAULT',
      ),
    );
    expect(result).toEqual(atOnce);
  });

  test('a zone and a locale that were both set inside the transaction are found', async () => {
    const result = await run(
      "CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, label CHAR(20) AS (DATE_FORMAT(at, '%M %H')) STORED, KEY (label))",
      ...afterOtherWrite(
        "SET time_zone = '+01:00', lc_time_names = 'et_EE'",
        "INSERT INTO t (id, at) VALUES (1, '2026-03-01 12:00')",
        'SET time_zone = DEFAULT, lc_time_names = DEFAULT',
      ),
    );
    expect(result).toEqual(atOnce);
  });

  test('the locale that was tried for one table does not name the days of another', async () => {
    const result = await run(
      "CREATE TABLE s (d DATE, name TEXT AS (DATE_FORMAT(d, '%W')) STORED)",
      "SET lc_time_names = 'de_DE'",
      "INSERT INTO s (d) VALUES ('2026-01-01')",
      'SET lc_time_names = DEFAULT',
      'CREATE TABLE t (d DATE PRIMARY KEY, name CHAR(20) AS (DAYNAME(d)) STORED, KEY (name))',
      "INSERT INTO t (d) VALUES ('2026-01-01')",
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toMatchObject([{ isEqual: true }]);
  });

  // These functions keep the locale of the session that has opened the table.
  test.each([
    'name VARCHAR(20) AS (DAYNAME(d)) STORED',
    "j JSON DEFAULT ('1'), v INT AS (j + 0), name VARCHAR(20) AS (DAYNAME(d + INTERVAL v DAY)) STORED",
    'day DATE AS (DATE(d)) STORED, name VARCHAR(20) AS (DAYNAME(day)) STORED, KEY (day)',
    'name TEXT AS (DAYNAME(d)) STORED, v TEXT AS (UPPER(name)), month TEXT AS (CONCAT(v, MONTHNAME(d))) STORED',
    'copy TEXT AS (DATE(d)) STORED, name TEXT AS (DAYNAME(copy)) STORED',
    'name VARCHAR(20) AS (MONTHNAME(d)) STORED, short CHAR(3) AS (LEFT(name, 3)) STORED',
    "name VARCHAR(9) AS (IF(id > 9, DAYNAME(d), 'none')) STORED NOT NULL, hour INT AS (HOUR(d)) STORED, KEY (hour)",
  ])('every row has the name that the primary stored: %s', async (columns) => {
    const opened = (locale: string) => [
      `SET lc_time_names = '${locale}'`,
      'FLUSH LOCAL TABLES t',
      'DO (SELECT COUNT(*) FROM t)',
    ];
    const result = await run(
      `CREATE TABLE t (id INT PRIMARY KEY, d TIMESTAMP, ${columns})`,
      ...opened('fr_FR'),
      "SET lc_time_names = 'de_DE', time_zone = '+09:00'",
      "INSERT INTO t (id, d) VALUES (1, '2026-01-01')",
      `INSERT INTO t (id, d) SELECT n + 10, '2026-01-01' + INTERVAL n WEEK FROM ${numbers(9)}`,
      ...opened('it_IT'),
      'SET lc_time_names = DEFAULT',
      'UPDATE t SET d = d + INTERVAL 1 DAY WHERE id > 15',
      'UPDATE t SET id = id + 1 WHERE id > 17 ORDER BY id DESC',
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test.each(['VARCHAR(9)', "ENUM('Monday', 'Thursday')"])(
    'a name that the applier computes in another locale need not fit into %s',
    async (type) => {
      await run(
        `CREATE TABLE t (d DATE PRIMARY KEY, name ${type} AS (DAYNAME(d)) STORED NOT NULL)`,
      );
      await pair().onReplica.query('FLUSH LOCAL TABLES');
      const result = await pair().run([
        `USE ${database}`,
        'FLUSH LOCAL TABLES t',
        'DO (SELECT COUNT(*) FROM t)',
        "SET lc_time_names = 'de_DE'",
        "INSERT INTO t (d) VALUES ('2026-01-01')",
      ]);
      expect(result).toEqual(atOnce);
    },
  );

  const visit = (id: number) => `INSERT INTO t VALUES (${id}, 'a', '2026-01-01 20:00:00+00:00')`;
  const visitedInTokyo = (parts = '(DATE(seen))') => [
    `CREATE TABLE t (id INT PRIMARY KEY, who CHAR(9), seen TIMESTAMP NULL, KEY k (${parts}))`,
    'CREATE TABLE utc SELECT NOW() AS at',
    'INSERT INTO utc VALUES (NOW())',
    "SET time_zone = '+09:00'",
    visit(1),
  ];
  const idsByIndex = (where: string) =>
    scalar(
      pair().onReplica,
      `SELECT GROUP_CONCAT(id ORDER BY id) FROM ${database}.t FORCE INDEX (k) WHERE ${where}`,
    );

  test.each([
    ['(DATE(seen))', "DATE(seen) = '2026-01-01'"],
    ['who(3), (HOUR(seen)) DESC', "who = 'a' AND HOUR(seen) = 20"],
    ['(DAYNAME(seen))', "DAYNAME(seen) = 'Thursday'"],
  ])('the functional index (%s) gets the entries of the primary', async (parts, where) => {
    const result = await run(
      ...visitedInTokyo(parts),
      ...inZone('DEFAULT', visit(2)),
      ...inZone("'+07:00'", visit(3)),
      ...inZone("'+09:00'", 'DELETE FROM t WHERE id = 1'),
    );
    expect(result).toEqual(atOnce);
    expect(await idsByIndex(where)).toBe('2');
    expect(await idsByIndex('TRUE')).toBe('2,3');
    expect((await pair().checkGuesses()).map(({ isEqual }) => isEqual)).toEqual([true, true, true]);
  });

  test('without a primary, entries are as on a stock replica, and a wrong one is found', async () => {
    losePrimary();
    await run(...visitedInTokyo(), ...inZone('DEFAULT', visit(2)), ...inZone("'+07:00'", visit(3)));
    expect(await pair().checkGuesses()).toEqual([
      { conditions: ['`id` = 2'], isEqual: true },
      { conditions: ['`id` = 3'], isEqual: false },
    ]);
  });
});

describe('large events', () => {
  test('thousands of unique values are shifted in the order of the primary', async () => {
    const result = await run(
      'CREATE TABLE t (pos INT UNIQUE, filler TEXT)',
      `INSERT INTO t SELECT n, REPEAT('x', 200) FROM ${numbers(5000)}`,
      'UPDATE t SET pos = pos + 1 ORDER BY pos DESC',
    );
    expect(result).toEqual(atOnce);
  });

  test.each(['+05:45', '-13:59'])('thousands of days come out as in the zone %s', async (zone) => {
    const result = await run(
      'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED)',
      `SET time_zone = '${zone}'`,
      ...afterOtherWrite(
        `INSERT INTO t (id, at) SELECT n, '2026-01-01' + INTERVAL n MINUTE FROM ${numbers(3000)}`,
      ),
    );
    expect(result).toEqual(atOnce);
  });
});

describe('definitions', () => {
  test('rows are read with the definition that their table had at that time', async () => {
    const result = await run(
      "SET time_zone = '+03:00'",
      'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, hour INT)',
      "INSERT INTO t VALUES (1, '2026-01-02 01:00', 1)",
      'ALTER TABLE t MODIFY hour INT AS (HOUR(at)) STORED',
      "SET time_zone = '-07:00'",
      ...afterOtherWrite("INSERT INTO t (id, at) VALUES (2, '2026-01-02 02:00')"),
      'ALTER TABLE t MODIFY hour INT',
    );
    expect(result).toEqual(atOnce);
  });

  test('names and comments that look like SQL stay text', async () => {
    const at = "`a``t?\n  KEY '`";
    const result = await run(
      `CREATE TABLE t (id INT PRIMARY KEY COMMENT 'GENERATED ALWAYS AS (\\') STORED', ${at} TIMESTAMP NULL,
        kind ENUM(')', '\`', 'é') DEFAULT 'é',
        label VARCHAR(40) AS (CONCAT(kind, ' ü? ', HOUR(${at}))) STORED) CHARSET latin1`,
      "SET time_zone = '+11:00'",
      ...afterOtherWrite(`INSERT INTO t (id, ${at}) VALUES (1, '2026-01-02 01:00')`),
      `ALTER TABLE t MODIFY label VARCHAR(40)`,
      `ALTER TABLE t DROP ${at}`,
    );
    expect(result).toEqual(atOnce);
  });

  test.each([
    ')',
    ', PRIMARY KEY (id, day))',
    ', PRIMARY KEY (id, day)) PARTITION BY KEY (day) PARTITIONS 3',
  ])('a row is found by a day of one zone, and stored with a day of another (…%s', async (key) => {
    const result = await run(
      `CREATE TABLE t (id INT, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED${key}`,
      "SET time_zone = '+09:00'",
      "INSERT INTO t (id, at) VALUES (1, '2026-01-02 01:00'), (2, '2026-01-02 23:00')",
      "SET time_zone = '-05:00'",
      'UPDATE t SET id = id + 10',
    );
    expect(result).toEqual(atOnce);
  });

  test('a row is found although both its time zone and its locale were others', async () => {
    const result = await run(
      "CREATE TABLE t (n INT, at TIMESTAMP, label TEXT AS (DATE_FORMAT(at, '%M %H')) STORED)",
      "INSERT INTO t (n, at) VALUES (1, '2026-03-01 01:00')",
      "SET time_zone = '+05:30', lc_time_names = 'de_DE'",
      'UPDATE t SET n = 2',
    );
    expect(result).toEqual(atOnce);
  });

  test('CREATE TABLE … SELECT computes its columns as the primary did', async () => {
    const result = await run(
      'CREATE TABLE s (id INT PRIMARY KEY, at TIMESTAMP NULL)',
      "INSERT INTO s VALUES (1, '2026-01-01 20:00')",
      "SET time_zone = '+10:00'",
      'CREATE TABLE t (at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED) SELECT at FROM s',
    );
    expect(result).toEqual(atOnce);
  });

  test('SQL finds a row by values of every type, beside a SPATIAL index', async () => {
    const characterSets = ['utf8mb4', 'latin1', 'utf16', 'sjis', 'binary'];
    const column = columnKinds({ characterSets, hasVectors: logsCascades() }).chain(
      ({ type, value }) => fc.tuple(fc.constant(type), value, fc.option(value, { nil: 'NULL' })),
    );
    const columns = fc.array(column, { minLength: 10, maxLength: 20 });
    const property = fc.property(columns, async (all) => {
      const row = (at: number) => `(POINT(1, 2), 0, ${all.map((one) => one[at])})`;
      const result = await run(
        "SET sql_mode = ''",
        `CREATE TABLE t (g POINT NOT NULL, n INT, ${all.map(([type], at) => `c${at} ${type}`)}, SPATIAL (g))`,
        `INSERT INTO t VALUES ${[1, 2, 1].map(row)}`,
        'UPDATE t SET n = 1',
        'DELETE FROM t LIMIT 1',
      );
      expect(result).toEqual(atOnce);
    });
    await fc.assert(property, { numRuns: 25, endOnFailure: true });
  });
});

describe('careful forms', () => {
  const careful = (retried: readonly number[], ...compared: readonly string[]) => ({
    ...atOnce,
    retried,
    compared,
  });

  test('a row that one large event changes again and again is retried in order', async () => {
    const result = await run(
      'CREATE TABLE t (n INT)',
      'INSERT INTO t VALUES (0)',
      'CREATE FUNCTION put(v INT) RETURNS INT DETERMINISTIC BEGIN UPDATE t SET n = v; RETURN 1; END',
      `SELECT put(n * (n % 2)) FROM ${numbers(301)}`,
    );
    // MySQL 8 gets inserts and deletes, whose order does not matter.
    expect(result).toEqual(pair().version.startsWith('8.') ? atOnce : careful([1032], 't'));
  });

  test('rows that cannot be prepared are passed on and compared', async () => {
    pair().faults.endsSession = /^REPLACE/;
    onTestFinished(() => {
      pair().faults.endsSession = /$^/;
    });
    const result = await run(
      'CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED)',
      'INSERT INTO t (id, at) VALUES (1, NOW()), (2, NOW())',
    );
    expect(result).toEqual(careful([], 't'));
  });

  test('other time zones are tried for a unique functional index', async () => {
    losePrimary();
    await run(
      'CREATE TABLE t (at TIMESTAMP NULL, UNIQUE ((DATE(at))))',
      'INSERT INTO t SELECT NOW()',
    );
    const result = await pair().run([
      `USE ${database}`,
      "SET time_zone = '+01:00'",
      ...afterOtherWrite("INSERT INTO t VALUES ('2020-01-01 23:30'), ('2020-01-02 00:30')"),
    ]);
    expect(result).toEqual(careful([1062, 1062, 1062], 'other', 't'));
  });

  test.each([
    ['id INT PRIMARY KEY', 'DELETE FROM t'],
    ['id INT', 'DELETE FROM t'],
    ['id INT', 'UPDATE t SET id = 2'],
  ])('no form hides a row that the replica really lacks: (%s), %s', async (column, change) => {
    const { stopped } = await run(
      `CREATE TABLE t (${column})`,
      'SET sql_log_bin = 0',
      'INSERT INTO t VALUES (1)',
      'SET sql_log_bin = 1',
      change,
    );
    expect(stopped).toEqual(["1032 Can't find record in 't'"]);
  });
});

describe('replacements', () => {
  test.each([
    [
      "INSERT INTO t VALUES (1, 'é;'), (2, REPEAT('x', 3000000))",
      `INSERT INTO ${database}.t VALUES (1, 'é;'); -- and\nINSERT INTO ${database}.t VALUES (2, REPEAT('x', 3000000));`,
    ],
    ['ALTER TABLE t ADD at TIMESTAMP', `ALTER TABLE ${database}.t ADD COLUMN at TIMESTAMP;`],
  ])('other SQL has the effect of %s', async (original, sql) => {
    await run('CREATE TABLE t (id INT PRIMARY KEY, text LONGTEXT)');
    const executed = await scalar(pair().onPrimary, 'SELECT @@gtid_executed');
    const next = executed.replace(/:1-(\d+)$/, (_, last) => `:${Number(last) + 1}`);
    pair().decisions.set(next, parseDecision(next, sql));

    expect(await pair().run([`USE ${database}`, original])).toEqual(atOnce);
    expect(pair().replaced).toContain(next);
  });
});
