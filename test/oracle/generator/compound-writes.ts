import * as fc from 'fast-check';
import { quoteName, timeZones } from '../statement.ts';
import {
  at,
  onTable,
  position,
  sometimes,
  standalone,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import { assignment, singleWrite } from './writes.ts';

// Several writes in one transaction or one statement, with settings that change between them.

export const timeZone: fc.Arbitrary<Writer> = standalone(
  fc.constantFrom(...timeZones).map((zone) => `SET time_zone = '${zone}'`),
);

/** Settings that affect how rows are checked or computed. */
export const rowSetting: fc.Arbitrary<Writer> = weighted(
  [1, timeZone],
  [
    1,
    standalone(
      fc.constantFrom(
        'SET foreign_key_checks = 0',
        'SET foreign_key_checks = 1',
        "SET sql_mode = ''",
        "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,TIME_TRUNCATE_FRACTIONAL'",
        "SET lc_time_names = 'de_DE'",
      ),
    ),
  ],
);

const undone: fc.Arbitrary<Writer> = singleWrite.map((one) => (catalog) => [
  'SAVEPOINT s',
  ...one(catalog),
  'ROLLBACK TO s',
]);

function sequence(maxLength: number): fc.Arbitrary<Writer> {
  return fc
    .array(weighted([14, singleWrite], [1, rowSetting], [1, undone]), { minLength: 1, maxLength })
    .map((writers) => (catalog) => writers.flatMap((one) => one(catalog)));
}

export const writingTransaction: fc.Arbitrary<Writer> = sequence(6).map((body) => (catalog) => [
  'BEGIN',
  ...body(catalog),
  'COMMIT',
]);

const handler: fc.Arbitrary<string> = sometimes(
  2,
  'DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;',
);

function block(declarations: string, statements: readonly string[]): string {
  return words('BEGIN', declarations, ...statements.map((sql) => `${sql};`), 'END');
}

export const writingTrigger: fc.Arbitrary<Writer> = onTable(
  {
    timing: fc.constantFrom('AFTER', 'BEFORE'),
    event: fc.constantFrom('INSERT', 'UPDATE', 'DELETE'),
    handler,
    body: sequence(2),
    set: weighted([1, fc.constant(null)], [1, assignment]),
  },
  (table, { timing, event, set, ...chosen }, catalog) => {
    const name = quoteName(`${timing}_${event}_${table.name}`.toLowerCase());
    const setsRow = set !== null && timing === 'BEFORE' && event !== 'DELETE';
    // MySQL lets no trigger write to its own table.
    const body = setsRow
      ? [`SET ${set(table, 'NEW.')}`]
      : chosen.body(catalog.filter((other) => other !== table));
    const head = `CREATE TRIGGER ${name} ${timing} ${event} ON ${quoteName(table.name)}`;
    return `${head} FOR EACH ROW ${block(chosen.handler, body)}`;
  },
);

export const writingFunction: fc.Arbitrary<Writer> = onTable(
  { handler, body: sequence(3), set: assignment, form: position },
  (table, chosen, catalog) => {
    const update = `UPDATE IGNORE ${quoteName(table.name)} SET ${chosen.set(table, '')} WHERE f()`;
    const call = at(['DO f()', 'SELECT f(), f(), f()', update], chosen.form);
    const body = chosen.body(catalog.filter((other) => call !== update || other !== table));
    return [
      `CREATE FUNCTION f() RETURNS INT ${block(chosen.handler, [...body, 'RETURN 1'])}`,
      call,
      'DROP FUNCTION f',
    ];
  },
);
