import { assert } from '../../base/assert.ts';
import type { Day } from './day.ts';
import { type Outcome, type Outcomes, seconds, totalOf, type Verdict } from './verdict.ts';

// The table in the manual. The page itself holds the results of the last whole run. Pure.

export const badDaysPage = 'docs/concepts/bad-days.md';

export interface DayResult extends Outcomes {
  readonly name: string;
  readonly verdict: Verdict;
}

const head = [
  '| day | what happens | plain MySQL: errors | longest pause | binraft: errors | longest pause | binraft is |',
  '|---|---|--:|--:|--:|--:|---|',
];
const unmeasured = ['-', '-', '-', '-', 'not measured'];

/** Gives the page one row for each day. A day without a new result keeps its figures. */
export function withResults(
  page: string,
  days: readonly Pick<Day, 'name' | 'story'>[],
  results: readonly DayResult[],
): string {
  const [table] = /^\| day \|.*\n(?:\|.*\n)*/m.exec(page) ?? [];
  assert(table !== undefined, 'the page has a table of days');
  const earlier = table.split('\n').map((line) => line.slice(2, -2).split(' | '));
  const rows = days.map(({ name, story }) => {
    const label = `\`${name}\``;
    const result = results.find((one) => one.name === name);
    const kept = earlier.find(([first]) => first === label)?.slice(2) ?? unmeasured;
    return `| ${[label, story, ...(result === undefined ? kept : cellsOf(result))].join(' | ')} |`;
  });
  return page.replace(table, () => `${[...head, ...rows].join('\n')}\n`);
}

function cellsOf({ plain, binraft, verdict }: DayResult): readonly string[] {
  return [...figuresOf(plain), ...figuresOf(binraft), textOf(verdict)];
}

function figuresOf({ harm }: Outcome): readonly string[] {
  const { errors, pauseMs } = totalOf(Object.values(harm));
  return [String(errors), seconds(pauseMs)];
}

function textOf({ kind, reasons }: Verdict): string {
  if (kind === 'no worse') return kind;
  if (kind === 'worse by design') return `**worse** by design: ${reasons.join('; ')}`;
  if (kind === 'worse, not fixed') return `**${kind}**: ${reasons.join('; ')}`;
  return `**worse, and fails the test**: ${reasons[0]?.replaceAll(/[\s|]+/g, ' ')}`;
}
