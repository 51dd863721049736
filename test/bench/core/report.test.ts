import { expect, test } from 'vitest';
import { numberText } from '../../../base/latency-text.ts';
import { evaluateBars } from '../../../bench/core/bars.ts';
import type { ComparisonPlan } from '../../../bench/core/comparison.ts';
import { replaceSection } from '../../../bench/core/page-section.ts';
import { barTable, markdownTable, resultTable, summaryTables } from '../../../bench/core/report.ts';
import { metric, type TurnSample } from '../../../bench/core/sample.ts';

const ours = { contender: 'ours', measure: 'insert', x: 16 };
const plan: ComparisonPlan = {
  name: 'demo',
  title: 'a demonstration',
  contenders: [
    { name: 'ours', title: 'this project', isOurs: true },
    { name: 'theirs', title: 'a peer', isOurs: false },
  ],
  bars: [
    {
      title: 'throughput to the peer',
      subject: {
        kind: 'ratio',
        statistic: metric('throughput'),
        ours,
        theirs: { ...ours, contender: 'theirs' },
      },
      limit: { kind: 'at least', value: 2 },
      unit: '',
    },
    {
      title: 'followers caught up',
      subject: { kind: 'worst', statistic: metric('catchUpMs'), ours },
      limit: { kind: 'at most', value: 1000 },
      unit: 'ms',
    },
  ],
  charts: [],
  table: { x: 'threads', distribution: 'latency', ratioOf: metric('throughput') },
};

const samples: readonly TurnSample[] = [1, 2, 3].flatMap((round) => [
  {
    ...ours,
    round,
    metrics: { throughput: 300 * round },
    distribution: [
      [2, 99],
      [40, 1],
    ],
  },
  {
    ...ours,
    contender: 'theirs',
    round,
    metrics: { throughput: 100 * round },
    distribution: [[7.5, 100]],
  },
]);

test('the summary has a column for each contender, with throughput, p50 and p99 in each cell', () => {
  expect(summaryTables(plan, samples)).toEqual([
    {
      headers: ['measure', 'threads', 'ours', 'theirs'],
      rows: [['insert', '16', '600 (2.00/2.00)', '200 (7.50/7.50)']],
    },
  ]);
});

test('a row shows medians with their spread, pooled percentiles, and paired ratios', () => {
  expect(resultTable(plan, samples)).toEqual({
    headers: [
      'measure',
      'threads',
      'contender',
      'throughput, /s',
      'latency p50',
      'latency p99',
      'ours to this',
    ],
    rows: [
      ['insert', '16', 'ours', '600 (300 to 900)', '2.00 ms', '2.00 ms', '-'],
      ['insert', '16', 'theirs', '200 (100 to 300)', '7.50 ms', '7.50 ms', '3.00 (3.00 to 3.00)'],
    ],
  });
});

test('each target shows its limit, the measured value and whether it is met', () => {
  expect(barTable(evaluateBars(plan.bars, samples)).rows).toEqual([
    ['throughput to the peer', '≥ 2', '3.00', 'met'],
    ['followers caught up', '≤ 1000 ms', '-', 'not measured'],
  ]);
});

test('a pipe character in a cell is escaped', () => {
  expect(markdownTable({ headers: ['a'], rows: [['x|y']] })).toBe('| a |\n|---|\n| x\\|y |');
});

test.each([
  [0.5, '0.50'],
  [12.345, '12.3'],
  [1234.5, '1235'],
  [Number.NaN, '-'],
])('%d is written %s', (value, expected) => {
  expect(numberText(value)).toBe(expected);
});

test('a section of a page is replaced between its markers, and the rest is kept', () => {
  const page = 'before\n<!-- bars -->\nold\n<!-- /bars -->\nbehind';

  expect(replaceSection(page, 'bars', 'new')).toBe(
    'before\n<!-- bars -->\n\nnew\n\n<!-- /bars -->\nbehind',
  );
  expect(replaceSection(page, 'other', 'new')).toBe(page);
});
