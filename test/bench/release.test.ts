import { expect, test } from 'vitest';
import { SeededRandom } from '../../base/random.ts';
import { releaseComparison } from '../../bench/comparisons/release.ts';
import { evaluateBars, isSurelyMissed } from '../../bench/core/bars.ts';
import { sampleOfSlices } from '../../bench/core/slice-sample.ts';
import { readOptions } from '../../bench/options.ts';

/** The losses on a machine whose speed drifts threefold, with 10% of noise in each slice. */
function lossesAt(ourSpeed: number): readonly string[] {
  const random = new SeededRandom(63);
  const drift = Array.from({ length: 48 }, () => random.below(100, 300));
  const samples = Object.entries({ binraft: ourSpeed, 'last-release': 1 }).map(
    ([contender, speed]) => {
      const slices = drift.map((rate) => ({
        seconds: 0.5,
        retries: 0,
        latenciesMs: [[1, Math.round((rate * speed * random.below(90, 111)) / 100)] as const],
        serverMicroseconds: 1000,
        hostMicroseconds: 2000,
        allMicroseconds: 3000,
        catchUpMs: null,
      }));
      return { contender, round: 1, measure: 'oltp_insert', x: 1, ...sampleOfSlices(slices) };
    },
  );
  const { bars } = releaseComparison(readOptions(['release'], undefined));
  return evaluateBars(bars, samples)
    .filter(isSurelyMissed)
    .map(({ bar }) => bar.title);
}

test('the loss of a tenth fails the comparison with the last release, and noise does not', () => {
  expect(lossesAt(0.9)).toEqual([
    'oltp_insert, 1 session: throughput, to last-release',
    'oltp_insert, 1 session: CPU of members, to last-release',
  ]);
  expect(lossesAt(1)).toEqual([]);
});
