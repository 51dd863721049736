import { expect, test } from 'vitest';
import { latencyChart } from '../../../bench/core/latency-chart.ts';
import type { TurnSample } from '../../../bench/core/sample.ts';

function sample(contender: string, measure: string, medianMs: number): TurnSample {
  const distribution = [
    [medianMs, 98],
    [2 * medianMs, 2],
  ] as const;
  return { contender, round: 1, measure, x: 1, metrics: {}, distribution };
}

test('the bars of one measure have one scale, and start in one column', () => {
  const samples = [sample('ours', 'insert', 2), sample('theirs', 'insert', 0.5)];

  expect(latencyChart([...samples, sample('ours', 'select', 99)], 'insert')).toEqual([
    '1 session',
    `  ours    median           2.00 ms  ${'█'.repeat(20)}`,
    `          99th percentile  4.00 ms  ${'░'.repeat(40)}`,
    `  theirs  median           0.50 ms  ${'█'.repeat(5)}`,
    `          99th percentile  1.00 ms  ${'░'.repeat(10)}`,
  ]);
});

test('nothing is drawn for a measure without samples', () => {
  expect(latencyChart([], 'insert')).toEqual([]);
});
