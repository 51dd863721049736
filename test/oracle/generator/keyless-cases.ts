import * as fc from 'fast-check';
import {
  at,
  noStep,
  position,
  repeated,
  type Step,
  sometimes,
  standalone,
  type Writer,
  weighted,
  words,
} from './choices.ts';
import { closeRow } from './close-values.ts';
import { overlappingWriters } from './rows.ts';
import { StepList } from './step-list.ts';
import { anyWay, sent, sentAsText } from './ways.ts';
import { fill, singleWrite } from './writes.ts';

// Tables without a key, in which a replica must find each row by its values alone.

/**
 * Values of `a`, `b` and `c`. The rows of a group have the same CRC-32: their strings are equal
 * when they are joined, or they differ by a multiple of its polynomial.
 */
const twins: readonly (readonly (readonly string[])[])[] = [
  [
    ["'1'", "'23'", '0'],
    ["'12'", "'3'", '0'],
    ["'123'", "''", '0'],
  ],
  [
    ["'plumless'", "'x'", '0'],
    ["'buckeroo'", "'x'", '0'],
  ],
  [
    ["'a'", 'NULL', '1'],
    ["'a'", 'NULL', '7976584768'],
  ],
];
const twinRows = twins.flat();

const createTwinTable: fc.Arbitrary<Writer> = standalone(
  fc
    .record({
      type: fc.constantFrom('VARCHAR(20)', 'VARCHAR(20)', 'TEXT', 'VARBINARY(20)', 'CHAR(8)'),
      more: sometimes(
        2,
        ', INDEX (n)',
        ', u INT UNIQUE',
        ', g INT AS (n + 1) STORED',
        ', j JSON',
        ', p POINT NOT NULL SRID 0 DEFAULT (POINT(1, 2)), SPATIAL INDEX (p)',
      ),
    })
    .map(({ type, more }) => [
      `CREATE TABLE t (a ${type}, b ${type}, c BIGINT, n INT DEFAULT 5${more})`,
      'CREATE TABLE u (n INT)',
    ]),
);

const twinTrigger: fc.Arbitrary<Writer> = standalone(
  fc
    .constantFrom('DELETE', 'UPDATE')
    .map(
      (event) =>
        `CREATE TRIGGER on_${event} AFTER ${event} ON t FOR EACH ROW INSERT INTO u VALUES (OLD.n)`,
    ),
);

function insertTwins(rows: fc.Arbitrary<readonly (readonly string[])[]>): fc.Arbitrary<Writer> {
  return standalone(
    rows.map(
      (chosen) =>
        `INSERT INTO t (a, b, c) VALUES ${chosen.map((row) => `(${row.join(', ')})`).join(', ')}`,
    ),
  );
}

const changeTwin: fc.Arbitrary<Writer> = standalone(
  fc.tuple(fc.constantFrom(...twinRows), position).map(([[a, b, c], form]) => {
    const where = `WHERE a = ${a} AND b <=> ${b} AND c = ${c}`;
    const forms = [
      `UPDATE t SET n = n + 1 ${where}`,
      `UPDATE t SET n = 5 ${where} LIMIT 1`,
      `UPDATE t SET a = b, b = ${a} ${where}`,
      `DELETE FROM t ${where}`,
      'UPDATE t SET n = 5',
    ];
    return at(forms, form);
  }),
);

export const keylessCases: fc.Arbitrary<readonly Step[]> = new StepList([
  sent(createTwinTable),
  weighted([2, noStep], [1, sentAsText(twinTrigger)]),
  sent(insertTwins(fc.shuffledSubarray(twinRows, { minLength: twinRows.length - 1 }))),
  ...repeated(
    8,
    weighted(
      [6, sent(changeTwin)],
      [1, sent(insertTwins(fc.constantFrom(...twins)))],
      [1, sent(singleWrite)],
    ),
  ),
]);

/** Most of these types have close values that sort as equal, or that cannot be sorted at all. */
const createUnnumbered: fc.Arbitrary<Writer> = standalone(
  fc
    .record({
      first: fc.constantFrom('VARCHAR(8)', 'VARCHAR(8)', 'INT', 'TEXT', 'JSON', 'DOUBLE'),
      more: sometimes(
        2,
        ', b INT',
        ', b JSON',
        ', b INT UNIQUE',
        ', b TIMESTAMP, g DATE AS (b) STORED',
      ),
    })
    .map(({ first, more }) => `CREATE TABLE t (a ${first}${more})`),
);

const numberRows: fc.Arbitrary<Writer> = standalone(
  fc
    .tuple(
      fc.constantFrom(
        'ADD id INT AUTO_INCREMENT PRIMARY KEY',
        'ADD id BIGINT AUTO_INCREMENT PRIMARY KEY FIRST',
        'ADD id SERIAL',
        'ADD id INT AUTO_INCREMENT, ADD KEY (id)',
        'MODIFY b INT AUTO_INCREMENT PRIMARY KEY',
      ),
      sometimes(4, ', ALGORITHM = COPY'),
    )
    .map(([clause, algorithm]) => words('ALTER TABLE t', clause + algorithm)),
);

/** Overlapping transactions leave rows in another order on each server. Then they are numbered. */
export const numberingCases: fc.Arbitrary<readonly Step[]> = new StepList([
  sent(createUnnumbered),
  weighted([1, noStep], [1, sent(fill(position))]),
  ...repeated(3, overlappingWriters(closeRow)),
  sent(numberRows, anyWay),
  ...repeated(2, weighted([1, noStep], [1, sent(singleWrite)])),
]);
