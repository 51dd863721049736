import * as fc from 'fast-check';
import {
  repeated,
  type Step,
  sometimes,
  standalone,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import { StepList } from './step-list.ts';
import { sent, sentAsText } from './ways.ts';

// Triggers and functions that do more than write a row, in statements that fail half way, inside
// transactions that commit.

const createTables: fc.Arbitrary<Writer> = standalone(
  fc
    .record({
      key: fc.constantFrom(' PRIMARY KEY', ''),
      index: sometimes(2, ', INDEX ((1 / a))', ', g DOUBLE AS (1 / a), INDEX (g)'),
      onDelete: fc.constantFrom('CASCADE', 'CASCADE', 'SET NULL'),
    })
    .map(({ key, index, onDelete }) => [
      'CREATE TABLE t (id INT PRIMARY KEY, n INT)',
      'CREATE TABLE p (id INT PRIMARY KEY)',
      `CREATE TABLE c (id INT${key}, p INT, a INT${index},
  FOREIGN KEY (p) REFERENCES p (id) ON DELETE ${onDelete} ON UPDATE CASCADE)`,
      'CREATE TABLE log (n INT)',
      'INSERT INTO t VALUES (1, 0), (2, 0)',
      'INSERT INTO p VALUES (1), (2), (3)',
      'INSERT IGNORE INTO c (id, p, a) VALUES (1, 1, 1), (2, 1, 0), (3, 2, 2), (4, 3, 0)',
    ]),
);

const action: fc.Arbitrary<string> = weighted(
  [3, fc.constant('SAVEPOINT s; INSERT INTO log VALUES (1); ROLLBACK TO s')],
  [3, fc.constantFrom('DELETE FROM p WHERE id = 1', 'DELETE FROM p', 'REPLACE INTO p VALUES (3)')],
  [2, fc.constantFrom('UPDATE p SET id = id + 10 LIMIT 1', 'UPDATE p SET id = id - 1 ORDER BY id')],
  [
    2,
    fc.constantFrom(
      'INSERT INTO log VALUES (2)',
      'SAVEPOINT s; INSERT INTO log VALUES (3); RELEASE SAVEPOINT s',
      'CREATE TEMPORARY TABLE IF NOT EXISTS scratch (n INT)',
    ),
  ],
);

const body: fc.Arbitrary<string> = fc
  .tuple(
    sometimes(2, 'DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;'),
    fc.array(action, { minLength: 1, maxLength: 2 }),
  )
  .map(([handler, actions]) => words(handler, ...actions.map((sql) => `${sql};`)));

/** The work may stand in a procedure, which is created before or after its caller. */
function program(head: fc.Arbitrary<string>, end: string, procedure: string): fc.Arbitrary<Writer> {
  const place = fc.constantFrom('inline', 'inline', 'before', 'after');
  return standalone(
    fc.tuple(head, body, place).map(([start, work, where]) => {
      if (where === 'inline') return `${start} BEGIN ${work} ${end}`;
      const both = [
        `CREATE PROCEDURE ${procedure}() BEGIN ${work} END`,
        `${start} BEGIN CALL ${procedure}(); ${end}`,
      ];
      return where === 'before' ? both : both.toReversed();
    }),
  );
}

const triggerHead: fc.Arbitrary<string> = fc
  .tuple(
    fc.constantFrom('AFTER', 'BEFORE'),
    fc.constantFrom('INSERT ON t', 'INSERT ON t', 'UPDATE ON t', 'UPDATE ON c', 'DELETE ON c'),
  )
  .map(([timing, event]) => `CREATE TRIGGER g ${timing} ${event} FOR EACH ROW`);

const write: fc.Arbitrary<string> = fc.constantFrom(
  // These fail at their last row.
  'INSERT INTO t VALUES (3, 0), (4, 0), (1, 0)',
  'INSERT INTO t VALUES (5, f()), (2, f())',
  'UPDATE t SET n = IF(id = 1, n + 1, (SELECT 1 UNION SELECT id))',
  'INSERT IGNORE INTO t VALUES (6, 0), (1, 0)',
  'UPDATE t SET n = n + f()',
  'DO f()',
  'UPDATE c SET a = a + 1',
  'UPDATE c SET a = a + f() LIMIT 2',
  'DELETE FROM c WHERE a < 2',
);

const transaction: fc.Arbitrary<Writer> = standalone(
  fc.array(write, { minLength: 1, maxLength: 2 }).map((writes) => ['BEGIN', ...writes, 'COMMIT']),
);

export const programCases: fc.Arbitrary<readonly Step[]> = new StepList([
  sentAsText(createTables),
  sentAsText(program(triggerHead, 'END', 'of_trigger')),
  sentAsText(
    program(fc.constant('CREATE FUNCTION f() RETURNS INT'), 'RETURN 1; END', 'of_function'),
  ),
  ...repeated(4, weighted([3, sent(transaction)], [1, sent(standalone(write))])),
]);
