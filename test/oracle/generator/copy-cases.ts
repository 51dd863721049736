import * as fc from 'fast-check';
import { builderSession, quoteName } from '../statement.ts';
import {
  at,
  noStep,
  onTable,
  position,
  repeated,
  type Step,
  sometimes,
  standalone,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import { ordinaryColumn } from './columns.ts';
import { insert } from './rows.ts';
import { inSession } from './shared-tables.ts';
import { StepList } from './step-list.ts';
import { newTableName } from './tables.ts';
import { anyWay, sent, sentAsText } from './ways.ts';

// For these statements MySQL logs a definition that it prints itself, and not the client's text.

/** Columns that lose something when they are printed. */
const fragileColumn: fc.Arbitrary<string> = weighted(
  [
    4,
    fc.constantFrom(
      'FLOAT DEFAULT 1.2345678',
      'FLOAT NOT NULL DEFAULT 16777215',
      'FLOAT DEFAULT -1.1754944e-30',
      'FLOAT(12, 7) DEFAULT 1.2345678',
      'DOUBLE DEFAULT 0.12345678901234567',
    ),
  ],
  [
    4,
    fc.constantFrom(
      "ENUM('a', '👍')",
      "ENUM('a👍', 'b') DEFAULT 'a👍'",
      "ENUM('👍', '👎') COLLATE utf8mb4_bin NOT NULL",
      "SET('a', '🎉') DEFAULT '🎉'",
      "SET('', 'a')",
      "VARCHAR(9) DEFAULT '👍'",
    ),
  ],
  [2, ordinaryColumn.map((define) => define([]))],
);

const columnList: fc.Arbitrary<string> = fc
  .array(fragileColumn, { minLength: 1, maxLength: 2 })
  .map((types) => types.map((type, offset) => `${at(['a', 'b'], offset)} ${type}`).join(', '));

const option: fc.Arbitrary<string> = sometimes(
  3,
  'CHARACTER SET latin1',
  'COLLATE utf8mb4_bin',
  'ROW_FORMAT = COMPACT',
  "COMMENT 'für'",
);

function newTable(
  ...forms: readonly ((name: string, definition: string) => readonly string[])[]
): fc.Arbitrary<Writer> {
  return fc.tuple(columnList, option, fc.constantFrom(...forms)).map(
    ([columns, options, form]) =>
      (catalog) =>
        form(newTableName(catalog, 0), words(`(${columns})`, options)),
  );
}

const printedTable: fc.Arbitrary<Writer> = newTable(
  (name, definition) => [`CREATE TABLE ${name} ${definition} SELECT 1 AS n`],
  (name, definition) => [`CREATE TABLE ${name} ${definition} SELECT 1 AS n WHERE FALSE`],
  (name, definition) => [
    `CREATE TEMPORARY TABLE pattern ${definition}`,
    `CREATE TABLE ${name} LIKE pattern`,
    'DROP TEMPORARY TABLE pattern',
  ],
);

const plainTable = newTable((name, definition) => [`CREATE TABLE ${name} ${definition}`]);

const withInvisibleKey: fc.Arbitrary<Step> = inSession(
  sent(fc.oneof(plainTable, printedTable), anyWay).map((create) => (catalog) => [
    { sql: 'SET sql_generate_invisible_primary_key = ON' },
    ...create(catalog),
  ]),
  [builderSession],
);

const copyOfTable: fc.Arbitrary<Writer> = onTable(
  { form: position },
  (table, { form }, catalog) => {
    const source = quoteName(table.name);
    const forms = [
      `SELECT * FROM ${source}`,
      `SELECT * FROM ${source} LIMIT 0`,
      `SELECT a FROM ${source} UNION ALL SELECT NULL`,
    ];
    return `CREATE TABLE ${newTableName(catalog, 0)} ${at(forms, form)}`;
  },
);

const partitionedTable: fc.Arbitrary<Writer> = fc
  .constantFrom('', " SELECT 'ä' AS a")
  .map((query) => (catalog) => [
    `CREATE TABLE ${newTableName(catalog, 0)} (a VARCHAR(9)) PARTITION BY LIST COLUMNS (a)
  (PARTITION p VALUES IN ('ä', 'b'), PARTITION q VALUES IN ('Köln'))${query}`,
  ]);

const returningMembers: fc.Arbitrary<Writer> = standalone(
  fc
    .constantFrom(
      "ENUM('a', '👍')",
      "SET('🎉', 'b')",
      "ENUM('👍', '👎') CHARSET utf8mb4 COLLATE utf8mb4_bin",
    )
    .map((type) => [
      `CREATE FUNCTION mood() RETURNS ${type} DETERMINISTIC RETURN 2`,
      'SELECT mood()',
    ]),
);

const defaultRow: fc.Arbitrary<Writer> = onTable(
  {},
  ({ name }) => `INSERT INTO ${quoteName(name)} () VALUES ()`,
);

const setting: fc.Arbitrary<Writer> = standalone(
  fc.constantFrom("SET sql_mode = 'ANSI'", 'SET NAMES latin1', "SET sql_mode = ''"),
);

export const copyCases: fc.Arbitrary<readonly Step[]> = new StepList([
  weighted([2, noStep], [1, sentAsText(setting)]),
  weighted([1, noStep], [1, sent(plainTable)]),
  ...repeated(
    2,
    weighted(
      [6, sent(printedTable, anyWay)],
      [3, withInvisibleKey],
      [3, sent(copyOfTable, anyWay)],
      [1, sent(partitionedTable, anyWay)],
      [1, sentAsText(returningMembers)],
    ),
  ),
  ...repeated(2, sent(fc.oneof(defaultRow, insert))),
]);
