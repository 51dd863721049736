import * as fc from 'fast-check';
import { quoteName, timeZones } from '../statement.ts';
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
} from './choices.ts';
import { rowSetting, timeZone } from './compound-writes.ts';
import { inSession } from './shared-tables.ts';
import { StepList } from './step-list.ts';
import { mostlyPrepared, sent } from './ways.ts';
import { fill, singleWrite } from './writes.ts';

// All sessions of an application in one time zone that is not the server's. MySQL logs that zone
// only for a transaction whose first write has used it.

const sessions: readonly number[] = [0, 1];

const commonZone: fc.Arbitrary<Step> = fc
  .constantFrom(...timeZones.filter((zone) => zone !== '+00:00'))
  .map((zone) => () => sessions.map((session) => ({ sql: `SET time_zone = '${zone}'`, session })));

const computedIndex: fc.Arbitrary<string> = fc.constantFrom(
  'INDEX ((DATE(ts)))',
  'INDEX ((HOUR(ts)), n)',
  'UNIQUE ((DATE(ts)), n)',
  "INDEX ((DATE_FORMAT(ts, '%M %H')))",
  'day DATE AS (DATE(ts)) VIRTUAL, INDEX (day)',
);

const createTables: fc.Arbitrary<Writer> = standalone(
  fc
    .record({
      key: fc.constantFrom(' PRIMARY KEY', ' PRIMARY KEY', ''),
      index: computedIndex,
      name: sometimes(
        3,
        ', name VARCHAR(20) AS (DAYNAME(ts)) STORED',
        ', name VARCHAR(20) AS (DAYNAME(ts))',
      ),
    })
    .map(({ key, index, name }) => [
      `CREATE TABLE t (id INT${key}, ts TIMESTAMP, n INT, ${index}${name})`,
      'CREATE TABLE u (n INT)',
    ]),
);

/** `write` gets only the table `t`. */
function afterAnotherTable(write: fc.Arbitrary<Writer>): fc.Arbitrary<Writer> {
  return write.map((one) => (catalog) => [
    'BEGIN',
    'INSERT INTO u VALUES (1)',
    ...one(catalog.filter(({ name }) => name === 't')),
    'COMMIT',
  ]);
}

const useIndex: fc.Arbitrary<Writer> = onTable({ form: position }, ({ name }, { form }) => {
  const forms = [
    "SELECT id FROM t WHERE DATE(ts) = '2026-03-01'",
    "DELETE FROM t WHERE DATE(ts) = '2026-03-02'",
    'ALTER TABLE t ADD INDEX ((DAY(ts)))',
    `ALTER TABLE ${quoteName(name)} FORCE`,
  ];
  return at(forms, form);
});

/** None is ever due. */
const schedule: fc.Arbitrary<string> = fc.constantFrom(
  "EVERY 1 DAY STARTS '2037-01-01 03:00'",
  "AT '2037-06-01 12:00'",
  "EVERY 1 HOUR STARTS '2037-01-01' ENDS '2037-02-01'",
  'EVERY 1 WEEK STARTS NOW() + INTERVAL 9 YEAR',
);

const createEvent: fc.Arbitrary<Writer> = standalone(
  fc
    .tuple(schedule, sometimes(4, ' DISABLE'))
    .map(([when, state]) => `CREATE EVENT nightly ON SCHEDULE ${when}${state} DO DELETE FROM u`),
);

const alterEvent: fc.Arbitrary<Writer> = standalone(
  weighted(
    [2, schedule.map((when) => `ON SCHEDULE ${when}`)],
    [1, fc.constantFrom("COMMENT 'changed'", 'ENABLE', 'DO DO 0')],
  ).map((clause) => `ALTER EVENT nightly ${clause}`),
);

const writeStep: fc.Arbitrary<Step> = weighted(
  [10, sent(afterAnotherTable(singleWrite))],
  [4, sent(singleWrite)],
  [3, sent(useIndex)],
  [1, sent(rowSetting)],
);

export const zoneCases: fc.Arbitrary<readonly Step[]> = new StepList([
  commonZone,
  weighted([1, noStep], [3, sent(createEvent, mostlyPrepared)]),
  sent(createTables),
  sent(afterAnotherTable(fill(position))),
  ...repeated(5, inSession(writeStep, sessions)),
  weighted([2, noStep], [1, sent(timeZone)]),
  weighted([2, noStep], [1, sent(alterEvent, mostlyPrepared)]),
]);
