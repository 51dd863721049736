import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ignoringError } from '../replay/replay-case.ts';
import { atOnce, inTheEnd, numbers, useFedPair } from './fed-sessions.ts';

// A cascade can change or delete a row after its statement has read it. MySQL then logs the row as
// it was read.

const { pair, run, logsCascades } = useFedPair();

const family = (key = 'INT') => [
  `CREATE TABLE p (id ${key} PRIMARY KEY, photo LONGBLOB)`,
  `CREATE TABLE c (id INT PRIMARY KEY, p ${key}, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE)`,
];

describe('cascades and other changes', () => {
  test.each([
    ['DELETE FROM c', 'INSERT INTO other VALUES (1)'],
    ['DELETE FROM c', 'DELETE FROM p WHERE id = 2'],
    ['UPDATE c SET n = n + 1', 'UPDATE p SET id = 3 WHERE id = 2'],
  ])('%s without foreign key checks is not a cascade, before %s', async (change, between) => {
    const result = await run(
      'CREATE TABLE other (id INT PRIMARY KEY)',
      'CREATE TABLE p (id INT PRIMARY KEY)',
      'CREATE TABLE c (n INT, p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE ON UPDATE CASCADE)',
      'INSERT INTO p VALUES (1), (2)',
      'INSERT INTO c VALUES (0, 1), (0, 1), (0, 1)',
      `CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN SET foreign_key_checks = 0; ${change} LIMIT 1;
        SET foreign_key_checks = 1; ${between}; ${change}; RETURN 1; END`,
      'DO f()',
    );
    expect(result).toEqual(atOnce);
  });

  test('only a row that was left out is compared, and no ordinary cascade', async () => {
    await run(
      ...family(),
      'INSERT INTO p (id) VALUES (1), (2), (3)',
      'INSERT INTO c VALUES (11, 1), (21, 2), (31, 3)',
      'DELETE FROM p WHERE id = 2',
      'DELETE p, c FROM p LEFT JOIN c ON c.p = p.id WHERE p.id = 1',
    );
    expect(await pair().checkGuesses()).toEqual([{ conditions: ['`id` = 11'], isEqual: true }]);
  });

  test('a row above the size of an event is stored literally too', async () => {
    const result = await run(
      ...family(),
      "INSERT INTO p VALUES (1, REPEAT('x', 20000000))",
      'INSERT INTO c VALUES (11, 1)',
      "REPLACE INTO p VALUES (1, 'small')",
    );
    expect(result).toEqual(atOnce);
  });
});

describe.each(['', ', PRIMARY KEY (id)', ', PRIMARY KEY (id, p)'])('stale rows%s', (key) => {
  const cascades = [
    ['ON UPDATE CASCADE', 'UPDATE p SET id = 6'],
    ['ON DELETE CASCADE', 'DELETE FROM p'],
    ...(key.endsWith('(id)') ? [['ON UPDATE CASCADE', 'UPDATE p SET id = OLD.id - 10']] : []),
    ...(key.includes('p)') ? [] : [['ON DELETE SET NULL', 'DELETE FROM p']]),
  ];
  const changes = ['UPDATE c SET n = n + 1 LIMIT 3', 'DELETE FROM c WHERE n = 0 LIMIT 1'];

  test.each(cascades.flatMap((cascade) => changes.map((change) => [...cascade, change])))(
    '%s, when the trigger runs %s before %s',
    async (action, body, change) => {
      const result = await run(
        'CREATE TABLE p (id INT PRIMARY KEY)',
        `CREATE TABLE c (id INT, p INT, n INT, FOREIGN KEY (p) REFERENCES p (id) ${action}${key})`,
        'INSERT INTO p VALUES (1)',
        'INSERT INTO c VALUES (11, 1, 0), (12, 1, 0)',
        `CREATE TRIGGER t BEFORE ${change.slice(0, 6)} ON c FOR EACH ROW ${body}`,
        change,
      );
      expect(result).toEqual(atOnce);
    },
  );
});

describe('keyless parents', () => {
  const child =
    'CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES p (id) ON UPDATE CASCADE)';

  test("a child's transaction does not overtake that of its parent", async () => {
    const result = await run(
      'CREATE TABLE p (id INT UNIQUE)',
      child,
      `INSERT INTO p SELECT n FROM ${numbers(10_000)}`,
      'INSERT INTO c VALUES (1, 10000)',
    );
    expect(result).toEqual(atOnce);
  });

  test('rows that refer to each other are deleted once', async () => {
    const result = await run(
      'CREATE TABLE t (id INT UNIQUE, other INT, FOREIGN KEY (other) REFERENCES t (id) ON DELETE CASCADE)',
      'INSERT INTO t VALUES (1, NULL), (2, 1)',
      'UPDATE t SET other = 2 WHERE id = 1',
      'DELETE FROM t WHERE id = 1',
    );
    expect(result).toEqual(atOnce);
  });

  test('an update in another time zone still cascades', async () => {
    const result = await run(
      'CREATE TABLE p (id INT UNIQUE, at TIMESTAMP NULL, hour INT AS (HOUR(at)) STORED)',
      child,
      'INSERT INTO p (id, at) VALUES (1, NOW())',
      'INSERT INTO c VALUES (11, 1)',
      "SET time_zone = '+09:00'",
      'UPDATE p SET id = 2',
    );
    expect(result).toEqual(atOnce);
  });
});

describe('a trigger that changes the key of a parent', () => {
  const tables = (key: string) => [
    'CREATE TABLE g (id INT PRIMARY KEY)',
    'CREATE TABLE p (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES g (id) ON UPDATE CASCADE)',
    `CREATE TABLE c (id INT ${key}, n INT, p INT, more LONGBLOB, FOREIGN KEY (p) REFERENCES p (id) ON UPDATE CASCADE)`,
    `INSERT INTO g SELECT n FROM ${numbers(9)}`,
    'INSERT INTO p VALUES (1)',
    `INSERT INTO c VALUES (1, 1, 1, ''), (2, 1, 1, ''), (3, 1, 1, '')`,
  ];
  const update = (body: string) => [
    `CREATE TRIGGER t BEFORE UPDATE ON c FOR EACH ROW BEGIN ${body}; END`,
    'UPDATE c SET n = 2',
  ];
  const direct = [
    'UPDATE p SET id = id + 1',
    'UPDATE p SET id = id + 1; UPDATE p SET id = id + 1',
    'UPDATE p SET id = id + 1 ORDER BY id DESC; INSERT INTO p VALUES (1)',
  ];

  test.each([
    ...direct,
    'UPDATE g SET id = id + 10',
    'INSERT INTO p VALUES (OLD.p + 5); UPDATE p SET id = id + 1 WHERE id = OLD.p; UPDATE p SET id = OLD.p WHERE id = OLD.p + 5; DELETE FROM p WHERE id = OLD.p',
  ])('children with a key need no guess: %s', async (body) => {
    expect(await run(...tables('PRIMARY KEY'), ...update(body))).toEqual(atOnce);
    expect(await pair().checkGuesses()).toEqual([]);
  });

  test('a child above the size of an event keeps its parent too', async () => {
    const result = await run(
      ...tables('PRIMARY KEY'),
      "UPDATE c SET more = REPEAT('x', 9000000) WHERE id = 3",
      ...update('IF OLD.id = 3 THEN UPDATE p SET id = 2; INSERT INTO p VALUES (1); END IF'),
    );
    expect(result).toEqual(atOnce);
  });

  test.each(direct)('children without a key follow: %s', async (body) => {
    expect(await run(...tables(''), ...update(body))).toMatchObject(inTheEnd);
  });
});

describe('rows that the applier misses', () => {
  const careful = (retried: readonly number[], ...compared: readonly string[]) => ({
    ...atOnce,
    retried,
    compared,
  });

  test('a delete that an unlogged cascade through a third table has done is left out', async () => {
    const result = await run(
      ...family(),
      'CREATE TABLE g (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES c (id) ON DELETE CASCADE)',
      'INSERT INTO p (id) VALUES (1)',
      'INSERT INTO c VALUES (11, 1)',
      'INSERT INTO g VALUES (111, 11)',
      'DELETE p, g FROM p, g WHERE p.id = 1 AND g.id = 111',
    );
    expect(result).toEqual(logsCascades() ? atOnce : careful([1032, 1032], 'p', 'g'));
  });

  test.each(['CASCADE', 'SET NULL'])(
    'a keyless child matches by collation, with %s',
    async (action) => {
      const result = await run(
        'CREATE TABLE p (id CHAR(1) PRIMARY KEY)',
        `CREATE TABLE c (n INT, p CHAR(1), FOREIGN KEY (p) REFERENCES p (id) ON DELETE ${action})`,
        "INSERT INTO p VALUES ('a')",
        "INSERT INTO c VALUES (1, 'A'), (2, 'A')",
        "DELETE p, c FROM p LEFT JOIN c ON c.p = p.id WHERE p.id = 'a'",
      );
      expect(result).toEqual(logsCascades() ? atOnce : careful([1032, 1032], 'p', 'c'));
    },
  );

  test('a transaction may have any number of such deletes', async () => {
    const result = await run(
      ...family(),
      'CREATE TABLE g (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES c (id) ON DELETE CASCADE)',
      `INSERT INTO p (id) SELECT n FROM ${numbers(100)}`,
      'INSERT INTO c SELECT id, id FROM p',
      'INSERT INTO g SELECT id, id FROM p',
      'BEGIN',
      ...Array.from(
        { length: 99 },
        (_, at) => `DELETE p, g FROM p, g WHERE p.id = ${at + 1} AND g.id = ${at + 1}`,
      ),
      'COMMIT',
    );
    expect(result).toEqual(logsCascades() ? atOnce : careful([1032, 1032], 'p', 'g'));
  });

  test.each([
    ['DELETE g, c FROM g STRAIGHT_JOIN c WHERE c.q = 1'],
    ['CREATE TRIGGER t BEFORE DELETE ON c FOR EACH ROW DELETE FROM g', 'DELETE FROM c WHERE q = 1'],
    [
      'CREATE TRIGGER t BEFORE UPDATE ON c FOR EACH ROW DELETE FROM g',
      'UPDATE c SET n = 1 WHERE q = 1',
    ],
  ])(
    'a keyless row is found with just the NULL that a third table gave it: %s',
    async (...change) => {
      const result = await run(
        'CREATE TABLE g (id INT PRIMARY KEY)',
        'CREATE TABLE q (id INT PRIMARY KEY)',
        'CREATE TABLE p (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES g (id) ON DELETE CASCADE)',
        `CREATE TABLE c (n INT, q INT, p INT, FOREIGN KEY (q) REFERENCES q (id) ON DELETE SET NULL,
        FOREIGN KEY (p) REFERENCES p (id) ON DELETE SET NULL)`,
        ...['g', 'q', 'p'].map((table) => `INSERT INTO ${table} VALUES (1)`),
        'INSERT INTO c VALUES (0, NULL, NULL), (0, 1, 1)',
        ...change,
      );
      expect(result).toMatchObject(inTheEnd);
    },
  );

  test('a row that is gone is not taken for one with a NULL', async () => {
    const result = await run(
      'CREATE TABLE g (id INT PRIMARY KEY)',
      'CREATE TABLE p (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES g (id) ON DELETE CASCADE)',
      'CREATE TABLE c (p INT, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE ON UPDATE SET NULL)',
      ...['g', 'p', 'c'].map((table) => `INSERT INTO ${table} VALUES (1)`),
      'INSERT INTO c VALUES (NULL)',
      'DELETE g, c FROM g STRAIGHT_JOIN c ON c.p = g.id',
    );
    expect(result).toMatchObject(inTheEnd);
  });

  test('any program that changes the ancestors of the rows of its statement', async () => {
    const id = fc.integer({ min: 1, max: 3 });
    const change = fc
      .tuple(fc.constantFrom('g', 'p'), id)
      .chain(([table, one]) =>
        fc.constantFrom(
          `DELETE FROM ${table} WHERE id = ${one};`,
          `UPDATE IGNORE ${table} SET id = id + ${table === 'g' ? 10 : 3} WHERE id = ${one};`,
          `UPDATE IGNORE p SET id = ${one} ORDER BY id DESC;`,
          `INSERT IGNORE INTO ${table} VALUES (${one});`,
        ),
      );
    const session = fc.record({
      // A cluster refuses such a trigger for the other actions of a child without a key.
      child: fc.constantFrom(
        'ON DELETE CASCADE ON UPDATE CASCADE, PRIMARY KEY (id)',
        'ON DELETE SET NULL ON UPDATE CASCADE, PRIMARY KEY (id)',
        'ON DELETE CASCADE',
        'ON UPDATE SET NULL',
        'ON DELETE SET NULL ON UPDATE SET NULL',
      ),
      parents: fc.array(id, { minLength: 4, maxLength: 4 }),
      body: fc.array(change, { minLength: 1, maxLength: 3 }),
      when: fc.constantFrom('BEFORE', 'BEFORE', 'AFTER'),
      statement: fc.constantFrom('UPDATE c SET n = 1', 'DELETE FROM c LIMIT 2'),
    });
    const property = fc.property(session, async ({ child, parents, body, when, statement }) => {
      const result = await run(
        'CREATE TABLE g (id INT PRIMARY KEY)',
        'CREATE TABLE p (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES g (id) ON DELETE CASCADE ON UPDATE CASCADE)',
        `CREATE TABLE c (id INT, n INT, p INT, FOREIGN KEY (p) REFERENCES p (id) ${child})`,
        'INSERT INTO g VALUES (1), (2), (3), (4)',
        'INSERT INTO p VALUES (1), (2), (3)',
        `INSERT INTO c VALUES ${parents.map((parent, at) => `(${child.includes('KEY') ? at : 0}, 0, ${parent})`)}`,
        `CREATE TRIGGER t ${when} ${statement.slice(0, 6)} ON c FOR EACH ROW BEGIN ${body.join('')} END`,
        ...ignoringError(statement),
      );
      expect(result).toMatchObject(inTheEnd);
    });
    await fc.assert(property, { numRuns: 40, endOnFailure: true });
  });
});
