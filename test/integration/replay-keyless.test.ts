import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { columnKinds } from '../node/changes/column-arbitraries.ts';
import { database } from '../oracle/statement.ts';
import { atOnce, inTheEnd, numbers, useFedPair } from './fed-sessions.ts';
import { scalar } from './source-support.ts';

// A replica must find the very row that the primary changed, in a table without a key. Before
// MySQL 9.3, an applier takes a row for another that has the same CRC-32.

const { pair, run, logsCascades } = useFedPair();

/** Two words with the same CRC-32, and two numbers whose eight bytes have. */
const [word, twin] = ["'plumless'", "'buckeroo'"];
const [number, twinNumber] = [0, 0x1_db71_0641];

const indexes = [
  ')',
  ', KEY (n))',
  ', KEY (a, b))',
  ', UNIQUE (u))',
  ', UNIQUE (u) INVISIBLE)',
  ', UNIQUE ((u + 1)))',
  ', UNIQUE (a, b, u))',
  ', w INT, UNIQUE (w), UNIQUE (u))',
  ', v INT AS (u * 2), UNIQUE (v), KEY ((n + 1)))',
  ', v INT AS (n * 2), UNIQUE (u), KEY (v), KEY ((n + 1)))',
  ') PARTITION BY HASH (n) PARTITIONS 2',
];
const table = (index: string, type = 'VARCHAR(9)') =>
  `CREATE TABLE t (a ${type}, b ${type}, n INT, u INT${index}`;
const pairOfTwins = "INSERT INTO t (a, b, n) VALUES ('1', '23', 5), ('12', '3', 5)";

describe('rows with the same CRC-32', () => {
  test('200 updates in a grid of 100 by 100 change the rows of the primary', async () => {
    const cells = Array.from({ length: 200 }, (_, at) => [1 + ((at * 37) % 100), 1 + (at >> 1)]);
    const result = await run(
      'CREATE TABLE t (x VARCHAR(3), y VARCHAR(3), v INT)',
      `INSERT INTO t WITH side AS (SELECT n FROM ${numbers(100)})
        SELECT x.n, y.n, 5 FROM side AS x, side AS y ORDER BY 1, 2`,
      ...cells.map(([x, y]) => `UPDATE t SET v = 6 WHERE x = '${x}' AND y = '${y}'`),
    );
    expect(result).toEqual(atOnce);
  });

  test.each(indexes)('the second of two is updated, in the table (…%s', async (index) => {
    const result = await run(table(index), pairOfTwins, "UPDATE t SET n = 6 WHERE a = '12'");
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test.each([
    ['VARCHAR(9)', word, twin],
    ['CHAR(9)', word, twin],
    ['CHAR(9) CHARSET utf16', "_utf16 x'706c756d6c657373'", "_utf16 x'6275636b65726f6f'"],
    ['BINARY(9)', word, twin],
    ['BIGINT', number, twinNumber],
  ])('unique keys of the type %s collide in one update', async (type, one, other) => {
    const result = await run(
      `CREATE TABLE t (k ${type} UNIQUE, n INT)`,
      'CREATE TABLE u LIKE t',
      `INSERT INTO t VALUES (${one}, 1), (${other}, 2)`,
      'INSERT INTO u SELECT k, 3 - n FROM t',
      'UPDATE t SET n = n + 1',
      'UPDATE u SET n = n + 1',
    );
    expect(result).toEqual(atOnce);
  });

  test('a generated column is not computed from a row that has only its key', async () => {
    const result = await run(
      'CREATE TABLE t (k INT UNIQUE, n INT, place POINT NOT NULL, x INT AS (ST_X(place)) STORED)',
      'INSERT INTO t (k, n, place) VALUES (1, 0, POINT(1, 0)), (2, 0, POINT(2, 0))',
      'UPDATE t SET n = 1',
    );
    expect(result).toEqual(atOnce);
  });

  test('rows that are too large for one event', async () => {
    const result = await run(
      'CREATE TABLE t (a VARCHAR(9), b LONGBLOB, n INT)',
      "INSERT INTO t VALUES ('x', REPEAT('x', 9500000), 5), ('xx', REPEAT('x', 9499999), 5)",
      "UPDATE t SET n = 6 WHERE a = 'xx'",
    );
    expect(result).toEqual(atOnce);
  });

  test.each([', UNIQUE (u))', ', w INT, UNIQUE (w), UNIQUE (u))'])(
    'the children follow the right parent, in the table (…%s',
    async (index) => {
      const result = await run(
        table(index),
        'CREATE TABLE c (id INT PRIMARY KEY, u INT, FOREIGN KEY (u) REFERENCES t (u) ON UPDATE CASCADE)',
        pairOfTwins,
        "UPDATE t SET n = 6 WHERE a = '12'",
        "INSERT INTO t (a, b, n, u) VALUES ('', 'z', 1, 2), ('z', '', 1, 3)",
        'INSERT INTO c VALUES (1, 2), (2, 3)',
        'UPDATE t SET u = u + 1, n = n + 1 ORDER BY u DESC',
      );
      expect(result).toEqual(atOnce);
      expect(await pair().checkGuesses()).toEqual([]);
    },
  );

  test('a parent whose unique keys collide, and are not searched by', async () => {
    const result = await run(
      'CREATE TABLE p (first INT UNIQUE, k VARCHAR(9) UNIQUE)',
      'CREATE TABLE c (id INT PRIMARY KEY, k VARCHAR(9), FOREIGN KEY (k) REFERENCES p (k) ON UPDATE CASCADE)',
      `INSERT INTO p (k) VALUES (${word}), (${twin})`,
      `INSERT INTO c VALUES (1, ${word}), (2, ${twin})`,
      `UPDATE p SET k = 'other' WHERE k = ${twin}`,
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test('a table with its own full-text ids is updated as it was logged', async () => {
    const result = await run(
      'CREATE TABLE t (FTS_DOC_ID BIGINT UNSIGNED NOT NULL, body TEXT, n INT, FULLTEXT (body))',
      `INSERT INTO t SELECT n, 'text', 0 FROM ${numbers(200)}`,
      'UPDATE t SET n = 1',
    );
    expect(result).toEqual(atOnce);
  });

  test('a delete tells apart values of every type beside colliding ones', async () => {
    const characterSets = ['utf8mb4', 'latin1', 'utf16', 'binary'];
    const column = columnKinds({ characterSets, hasVectors: logsCascades() }).chain(
      ({ type, value }) => fc.tuple(fc.constant(type), value),
    );
    const property = fc.property(
      fc.array(column, { minLength: 10, maxLength: 20 }),
      async (all) => {
        const result = await run(
          "SET sql_mode = ''",
          `CREATE TABLE t (a BLOB, b BLOB, n INT, ${all.map(([type], at) => `c${at} ${type}`)})`,
          `INSERT INTO t VALUES ${["'1', '23'", "'12', '3'", "'123', ''"].map((ab) => `(${ab}, 0, ${all.map(([, value]) => value)})`)}`,
          "UPDATE t SET n = 1 WHERE a = '123'",
          "DELETE FROM t WHERE a = '12'",
        );
        expect(result).toEqual(atOnce);
      },
    );
    await fc.assert(property, { numRuns: 10, endOnFailure: true });
  });

  test('any updates of rows that were made to collide', async () => {
    const split = fc.integer({ min: 0, max: 3 });
    const texts = split.map((at) => [`'${'123'.slice(0, at)}'`, `'${'123'.slice(at)}'`]);
    const small = fc.integer({ min: 0, max: 2 });
    const unique = fc.option(fc.integer({ min: 0, max: 5 }), { nil: 'NULL', freq: 2 });
    const row = fc.tuple(texts, small, unique).map((values) => `(${values})`);
    const assignment = fc.oneof(
      fc.constantFrom('n = (n + 1) % 3', 'u = u + 1', 'a = CONCAT(a, LEFT(b, 1)), b = MID(b, 2)'),
      texts.map(([a, b]) => `a = ${a}, b = ${b}`),
      unique.map((value) => `u = ${value}`),
    );
    const choice = fc.oneof(
      split.map((length) => `WHERE LENGTH(a) = ${length}`),
      fc.constantFrom('', 'ORDER BY u DESC', 'ORDER BY a DESC LIMIT 1', 'WHERE u IS NULL LIMIT 2'),
    );
    const update = fc
      .tuple(assignment, choice)
      .map(([set, rest]) => `UPDATE IGNORE t SET ${set} ${rest};`);
    const session = fc.record({
      index: fc.constantFrom(...indexes),
      isParent: fc.boolean(),
      rows: fc.array(row, { minLength: 4, maxLength: 12 }),
      copies: fc.constantFrom(1, 1, 30),
      // All updates of a function are in one event.
      calls: fc.array(fc.array(update, { minLength: 1, maxLength: 3 }), {
        minLength: 2,
        maxLength: 4,
      }),
    });
    const property = fc.property(session, async ({ index, isParent, rows, copies, calls }) => {
      const children = [
        'CREATE TABLE c (id SERIAL, u INT, FOREIGN KEY (u) REFERENCES t (u) ON UPDATE CASCADE)',
        'INSERT INTO c (u) SELECT u FROM t',
      ];
      const result = await run(
        table(index),
        `INSERT IGNORE INTO t (a, b, n, u) VALUES ${Array(copies).fill(rows)}`,
        ...(isParent && /UNIQUE \(u\)[,)]/.test(index) ? children : []),
        ...calls.flatMap((body, at) => [
          `CREATE FUNCTION f${at}() RETURNS INT DETERMINISTIC BEGIN ${body.join('')} RETURN 0; END`,
          `DO f${at}()`,
        ]),
      );
      expect(result).toMatchObject(copies === 1 ? atOnce : inTheEnd);
    });
    await fc.assert(property, { numRuns: 60, endOnFailure: true });
  });
});

// A source that an import follows can log so.
describe('rows that are not logged whole', () => {
  test.each(['MINIMAL', 'NOBLOB'])('binlog_row_image = %s', async (image) => {
    const result = await run(
      table(', v INT AS (n * 2), s INT AS (n * 3) STORED)', 'TEXT'),
      pairOfTwins,
      `SET binlog_row_image = ${image}`,
      "UPDATE t SET n = 6 WHERE a = '12'",
      "UPDATE t SET b = NULL, u = 1 WHERE a = '1'",
    );
    expect(result).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test('partial updates of JSON keep every value and its type', async () => {
    const document = `JSON_OBJECT('filler', REPEAT('x', 500), 'a', JSON_ARRAY(1, -2, 70000, 1.50, NULL),
      'b c', JSON_OBJECT('a', DATE '2026-01-01', 'é', JSON_ARRAY()), 'z', 1e3)`;
    const leg = fc.constantFrom(
      '.a',
      '."b c"',
      '."é"',
      '.z',
      '.new',
      '[0]',
      '[2]',
      '[9]',
      '[last]',
      '[last-1]',
    );
    const path = fc.array(leg, { minLength: 1, maxLength: 3 }).map((legs) => `'$${legs.join('')}'`);
    const value = fc.constantFrom(
      '-1',
      '5000000000',
      '2.50',
      "'text'",
      'TRUE',
      "TIME '01:00'",
      'JSON_ARRAY(1)',
    );
    const change = fc.oneof(
      fc
        .tuple(fc.constantFrom('JSON_SET', 'JSON_REPLACE'), path, value)
        .map(([name, ...rest]) => `${name}(j, ${rest})`),
      path.map((one) => `JSON_REMOVE(j, ${one})`),
    );
    const property = fc.property(
      fc.constantFrom('FULL', 'MINIMAL'),
      fc.array(change, { minLength: 30, maxLength: 30 }),
      async (image, changes) => {
        const result = await run(
          'CREATE TABLE t (a VARCHAR(9), b VARCHAR(9), other JSON, j JSON)',
          `INSERT INTO t VALUES ('1', '23', '[]', ${document}), ('12', '3', '[]', ${document})`,
          `SET binlog_row_value_options = PARTIAL_JSON, binlog_row_image = ${image}`,
          ...changes.map((one) => `UPDATE t SET j = ${one} WHERE a = '12'`),
        );
        expect(result).toEqual(atOnce);
        expect(await pair().checkGuesses()).toEqual([]);
        const types = `SELECT GROUP_CONCAT(JSON_TYPE(v)) FROM ${database}.t,
        JSON_TABLE(j, '$**[*]' COLUMNS (v JSON PATH '$')) AS items WHERE a = '12'`;
        expect(await scalar(pair().onReplica, types)).toBe(await scalar(pair().onPrimary, types));
      },
    );
    await fc.assert(property, { numRuns: 10, endOnFailure: true });
  });
});

describe('a SPATIAL index and a DELETE trigger', () => {
  const logged = (event: string) =>
    `CREATE TRIGGER on_${event} AFTER ${event} ON t FOR EACH ROW INSERT INTO log (n) VALUES (OLD.n)`;
  const log = 'CREATE TABLE log (id SERIAL, n INT)';

  test('rows that differ only in their place are told apart', async () => {
    const result = await run(
      `CREATE TABLE t (place POINT NOT NULL SRID 0, n INT,
        at TIMESTAMP(6) DEFAULT '2026-01-01' ON UPDATE NOW(6), SPATIAL (place), KEY (n))`,
      log,
      logged('DELETE'),
      `INSERT INTO t (place, n) SELECT POINT(n, 0), 0 FROM ${numbers(5)}`,
      'UPDATE t SET n = 1 WHERE ST_X(place) = 4',
      'DELETE FROM t WHERE ST_X(place) IN (2, 5)',
    );
    expect(result).toEqual(atOnce);
  });

  test.each([
    ['place POINT NOT NULL SRID 0', 'n, place', 'n, POINT(n, 0)'],
    ['place POINT AS (POINT(n, 0)) STORED NOT NULL SRID 0', 'n', 'n'],
  ])('with an UPDATE trigger too, other values find the row: %s', async (place, names, values) => {
    const result = await run(
      `CREATE TABLE t (n INT, ${place}, SPATIAL (place))`,
      log,
      logged('DELETE'),
      logged('UPDATE'),
      `INSERT INTO t (${names}) SELECT ${values} FROM ${numbers(5)}`,
      'UPDATE t SET n = 9 WHERE n = 4',
      'DELETE FROM t WHERE n IN (2, 5)',
    );
    expect(result).toEqual(atOnce);
  });

  test('where nothing tells two rows apart, the replica stops rather than take the wrong one', async () => {
    const { stopped } = await run(
      'CREATE TABLE t (n INT, place POINT NOT NULL SRID 0, SPATIAL (place))',
      log,
      logged('DELETE'),
      logged('UPDATE'),
      'INSERT INTO t VALUES (0, POINT(1, 0)), (0, POINT(2, 0))',
      'DELETE FROM t WHERE ST_X(place) = 2',
    );
    expect(stopped).toMatchObject([expect.stringMatching(/^1032 /)]);
  });
});
