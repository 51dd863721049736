import fc from 'fast-check';
import { accountStep } from './accounts.ts';
import { type Step, weighted } from './choices.ts';
import { programStatements } from './programs.ts';
import { change, insert, insertWithParameters, overlappingWriters, rowStatements } from './rows.ts';
import { settingStatements } from './settings.ts';
import { StepList } from './step-list.ts';
import { alterTable, createTable, tableStatements } from './tables.ts';
import { sent } from './ways.ts';

const nothing: fc.Arbitrary<Step> = fc.constant(() => []);

const anyStep: fc.Arbitrary<Step> = weighted(
  [20, sent(rowStatements)],
  [14, sent(tableStatements)],
  [2, sent(settingStatements)],
  [2, sent(programStatements)],
  [2, accountStep],
  [2, insertWithParameters],
  [2, overlappingWriters],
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
export const cases: fc.Arbitrary<readonly Step[]> = new StepList([
  weighted([1, nothing], [1, sent(settingStatements)]),
  sent(createTable),
  sent(insert),
  sent(createTable),
  sent(insert),
  ...Array.from({ length: middleSteps }, () => anyStep),
  weighted([6, nothing], [1, race]),
]);
