import * as fc from 'fast-check';
import { at, position, type Step, sometimes, type Writer, words } from './choices.ts';
import { offsetTextType } from './close-values.ts';
import { newTableName } from './tables.ts';
import { singleWrite } from './writes.ts';

// For sessions with different settings that take turns at the same tables.

export const sessionNumbers: readonly number[] = [0, 1, 2];

/** Sends all statements of a step in one of these sessions. */
export function inSession(
  step: fc.Arbitrary<Step>,
  sessions: readonly number[] = sessionNumbers,
): fc.Arbitrary<Step> {
  return fc.tuple(step, position).map(
    ([write, chosen]) =>
      (catalog) =>
        write(catalog).map((statement) => ({ ...statement, session: at(sessions, chosen) })),
  );
}

/** Values that depend on the time zone, the locale or the SQL mode, often without showing it. */
const formula: fc.Arbitrary<string> = fc.constantFrom(
  'DATETIME AS (sent)',
  'DATE AS (CAST(sent AS DATETIME))',
  'INT AS (HOUR(TIMESTAMP(sent)))',
  'INT AS (sent < noted)',
  'INT AS (TIMESTAMPDIFF(HOUR, noted, sent))',
  'VARCHAR(40) AS (sent + INTERVAL 1 DAY)',
  "VARCHAR(40) AS (DATE_FORMAT(sent, '%W'))",
  "VARCHAR(40) AS (DATE_FORMAT(seen, '%M %H'))",
  'VARCHAR(40) AS (DAYNAME(noted))',
  'VARCHAR(40) AS (MONTHNAME(seen))',
  'DATE AS (DATE(seen))',
  'TIMESTAMP AS (noted)',
  'DATETIME AS (noted)',
);

export const createSharedTable: fc.Arbitrary<Writer> = fc
  .record({
    key: fc.constantFrom('PRIMARY KEY', 'PRIMARY KEY', 'UNIQUE', ''),
    formulas: fc.array(formula, { minLength: 1, maxLength: 2 }),
    more: sometimes(2, ', INDEX (g0)', ', UNIQUE (g0)', ', CHECK (HOUR(TIMESTAMP(sent)) <> 5)'),
  })
  .map(({ key, formulas, more }) => (catalog) => {
    const columns = [
      words('id INT', key),
      `sent ${offsetTextType}, seen TIMESTAMP, noted DATETIME(1)`,
      ...formulas.map((one, number) => `g${number} ${one} STORED`),
    ];
    return [`CREATE TABLE ${newTableName(catalog, 0)} (${columns.join(', ')}${more})`];
  });

/** One statement whose first rows have the flags of a cascade, although they are not one. */
export const uncheckedWrites: fc.Arbitrary<Writer> = fc
  .tuple(singleWrite, singleWrite, singleWrite)
  .map(([first, second, third]) => (catalog) => {
    const body = [
      'SET foreign_key_checks = 0',
      ...first(catalog),
      'SET foreign_key_checks = 1',
      ...[second, first, third].flatMap((write) => write(catalog)),
    ];
    return [
      `CREATE FUNCTION f() RETURNS INT BEGIN ${body.join('; ')}; RETURN 1; END`,
      'DO f()',
      'DROP FUNCTION f',
    ];
  });
