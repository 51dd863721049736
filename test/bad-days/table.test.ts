import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { allDays } from './days/all.ts';
import { badDaysPage, type DayResult, withResults } from './table.ts';
import { byKind, type Outcome, type Verdict } from './verdict.ts';

const emptyPage = 'Before.\n\n| day |\n\nAfter.\n';
const days = ['rain', 'snow', 'sleet', 'hail'].map((name) => ({ name, story: `Much ${name}` }));

const readPage = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

function result(name: string, verdict: Verdict): DayResult {
  const outcome = (errors: number, pauseMs: number): Outcome => ({
    harm: byKind(() => ({ errors, pauseMs })),
    missingWrites: 0,
    unhealed: null,
    failedCheck: null,
  });
  return { name, plain: outcome(0, 100), binraft: outcome(1, 2340), verdict };
}

test('a result replaces its own row, and leaves the other rows and the text alone', () => {
  const first = withResults(emptyPage, days, [
    result('rain', { kind: 'no worse', reasons: [] }),
    result('snow', { kind: 'failed', reasons: ['a | b\n$&'] }),
  ]);
  const second = withResults(first, days, [
    result('rain', { kind: 'worse by design', reasons: ['wet'] }),
    result('sleet', { kind: 'worse, not fixed', reasons: ['cold'] }),
  ]);
  expect(second.split('\n').toSpliced(2, 2)).toEqual([
    'Before.',
    '',
    '| `rain` | Much rain | 0 | 0.1 s | 7 | 2.3 s | **worse** by design: wet |',
    '| `snow` | Much snow | 0 | 0.1 s | 7 | 2.3 s | **worse, and fails the test**: a b $& |',
    '| `sleet` | Much sleet | 0 | 0.1 s | 7 | 2.3 s | **worse, not fixed**: cold |',
    '| `hail` | Much hail | - | - | - | - | not measured |',
    '',
    'After.',
    '',
  ]);
});

test('the row of a day that no longer exists is dropped', () => {
  expect(withResults(withResults(emptyPage, days, []), days.slice(1), [])).not.toContain('rain');
});

test('the manual has a row for each day (regenerate it: vitest run test/bad-days -u)', async () => {
  const page = readPage(badDaysPage);
  await expect(withResults(page, allDays, [])).toMatchFileSnapshot(`../../${badDaysPage}`);
});

test('the README counts the days as the table does', () => {
  const noWorse = readPage(badDaysPage).match(/\| no worse \|$/gm)?.length;
  expect(readPage('README.md')).toContain(`In ${noWorse} of [${allDays.length} tested kinds`);
});
