import { expect, test } from 'vitest';
import {
  recoveryMedians,
  recoveryMediansNote,
  recoveryRanges,
} from '../../../bench/core/recovery-tables.ts';
import type { TurnSample } from '../../../bench/core/sample.ts';

/** Five events whose pauses have this median, and go from half of it to three times as much. */
function events(contender: string, measure: string, seconds: number): readonly TurnSample[] {
  return [3, 0.5, 1, 0.8, 2].map((factor, index) => ({
    contender,
    measure,
    x: 0,
    round: index + 1,
    metrics: { recoverySeconds: 2 * factor * seconds, lostSeconds: 1.5 * factor * seconds },
    distribution: [[1000 * factor * seconds, 1]],
  }));
}

const samples = [
  ...events('binraft', 'switchover', 0.2),
  ...events('binraft', 'restart', 1),
  ...events('last-release', 'switchover', 0.4),
  ...events('last-release', 'restart', 2),
];

test('each figure of a row is the median of its own events, and one without events is a dash', () => {
  expect(recoveryMedians(samples).rows.map((cells) => cells.slice(1))).toEqual([
    ['0.20 s (0.40 s)', '0.40 s (0.80 s)', '0.30 s (0.60 s)'],
    ['1.00 s (2.00 s)', '2.00 s (4.00 s)', '1.50 s (3.00 s)'],
    ['- (-)', '- (-)', '- (-)'],
  ]);
  expect(recoveryMediansNote(samples, '0.6.0')).toBe(
    'Each figure is the median of 5 runs, with that of 0.6.0 in parentheses.',
  );
});

test('the manual has the range of each figure, for both releases', () => {
  expect(recoveryRanges(samples, '0.6.0').rows.slice(2, 4)).toEqual([
    [
      'rolling restart (`binraft restart`)',
      '1.00 s (0.50 to 3.00)',
      '2.00 s (1.00 to 6.00)',
      '1.50 s (0.75 to 4.50)',
    ],
    [
      'the same on 0.6.0',
      '2.00 s (1.00 to 6.00)',
      '4.00 s (2.00 to 12.0)',
      '3.00 s (1.50 to 9.00)',
    ],
  ]);
});
