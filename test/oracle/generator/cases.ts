import * as fc from 'fast-check';
import { accountStep } from './accounts.ts';
import { noStep, type Step, type Writer, weighted } from './choices.ts';
import {
  rowSetting,
  timeZone,
  writingFunction,
  writingTransaction,
  writingTrigger,
} from './compound-writes.ts';
import { copyCases } from './copy-cases.ts';
import { keylessCases, numberingCases } from './keyless-cases.ts';
import { programCases } from './program-cases.ts';
import { programStatements } from './programs.ts';
import { createIndependentTable, createRelatedTable } from './related-tables.ts';
import { change, insert, insertWithParameters, overlappingWriters, rowStatements } from './rows.ts';
import { settingStatements } from './settings.ts';
import { createSharedTable, inSession, sessionNumbers, uncheckedWrites } from './shared-tables.ts';
import { StepList } from './step-list.ts';
import { alterTable, createTable, tableStatements } from './tables.ts';
import { sent, sentAsText } from './ways.ts';
import { fill, singleWrite } from './writes.ts';
import { zoneCases } from './zone-cases.ts';

const writeStep: fc.Arbitrary<Step> = weighted(
  [18, sent(singleWrite)],
  [7, sent(writingTransaction)],
  [2, sentAsText(writingFunction)],
  [1, sentAsText(writingTrigger)],
  [1, sent(rowSetting)],
);

const anyStep: fc.Arbitrary<Step> = weighted(
  [20, sent(rowStatements)],
  [5, writeStep],
  [14, sent(tableStatements)],
  [2, sent(settingStatements)],
  [2, sent(programStatements)],
  [2, accountStep],
  [2, insertWithParameters],
  [2, overlappingWriters()],
);

/** Three sessions at once. Nothing after a race can be compared with the plain server. */
const race: fc.Arbitrary<Step> = fc
  .tuple(fc.oneof(alterTable, change), insert, change)
  .map((writers) => (catalog) => {
    const texts = writers.flatMap((write) => write(catalog));
    return texts.map((sql, session) => ({ sql, session, isRacing: session < texts.length - 1 }));
  });

const middleSteps = 12;

/** A case starts with a filled table, often under unusual settings, and may end with a race. */
const schemaCases: fc.Arbitrary<readonly Step[]> = new StepList([
  weighted([1, noStep], [1, sent(settingStatements)]),
  sent(createTable),
  sent(insert),
  sent(createTable),
  sent(insert),
  ...Array.from({ length: middleSteps }, () => anyStep),
  weighted([6, noStep], [1, race]),
]);

const writeSteps = 30;

/** A case creates three small tables, and then writes to them in many ways. */
function writeCases(create: fc.Arbitrary<Writer>): fc.Arbitrary<readonly Step[]> {
  return new StepList([
    weighted([1, noStep], [3, sent(timeZone)]),
    ...[0, 1, 2].flatMap((position) => [sent(create), sent(fill(fc.constant(position)))]),
    ...Array.from({ length: writeSteps }, () => weighted([60, writeStep], [1, sent(alterTable)])),
  ]);
}

/** Three sessions take turns at three tables. The first one begins with the default settings. */
function sharedCases(create: fc.Arbitrary<Writer>): fc.Arbitrary<readonly Step[]> {
  const step = weighted([12, writeStep], [1, sentAsText(uncheckedWrites)]);
  return new StepList([
    ...[0, 1, 2].map(() => sent(create)),
    ...sessionNumbers
      .slice(1)
      .flatMap((session) => [timeZone, rowSetting].map((set) => inSession(sent(set), [session]))),
    ...[0, 1, 2].map((position) => inSession(sent(fill(fc.constant(position))))),
    ...Array.from({ length: writeSteps }, () => inSession(step)),
  ]);
}

export interface CaseFamily {
  readonly name: string;
  readonly cases: fc.Arbitrary<readonly Step[]>;
}

/** The families take turns in this order. */
export const caseFamilies: readonly CaseFamily[] = [
  { name: 'schemas', cases: schemaCases },
  { name: 'related', cases: writeCases(createRelatedTable) },
  { name: 'computed', cases: writeCases(createIndependentTable) },
  { name: 'keyless', cases: keylessCases },
  { name: 'numbering', cases: numberingCases },
  { name: 'zones', cases: zoneCases },
  { name: 'schemas', cases: schemaCases },
  { name: 'shared', cases: sharedCases(createRelatedTable) },
  { name: 'shared', cases: sharedCases(createSharedTable) },
  { name: 'copies', cases: copyCases },
  { name: 'programs', cases: programCases },
];
