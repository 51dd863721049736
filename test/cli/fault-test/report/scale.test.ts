import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { linearScale, logScale, tickText } from '../../../../cli/fault-test/report/scale.ts';

test('a linear axis goes from zero to a round number', () => {
  expect(linearScale(2.6).ticks).toEqual([0, 1, 2, 3]);
  expect(linearScale(8912).ticks).toEqual([0, 2000, 4000, 6000, 8000, 10_000]);
  expect(linearScale(100).ticks).toEqual([0, 20, 40, 60, 80, 100]);
});

test('a logarithmic axis of few decades marks 1, 2 and 5, one of many marks powers of ten', () => {
  expect(logScale(0.35, 7).ticks).toEqual([0.2, 0.5, 1, 2, 5, 10]);
  expect(logScale(0.1, 900).ticks).toEqual([0.1, 1, 10, 100, 1000]);
});

test('values within the range map onto the axis in ascending order', async () => {
  const amount = fc.double({ min: 0.001, max: 1e6, noNaN: true });
  await fc.assert(
    fc.property(amount, amount, (one, other) => {
      const [low, high] = [Math.min(one, other), Math.max(one, other)];
      for (const scale of [linearScale(high), logScale(low, high)]) {
        const [from, to] = [scale.positionOf(low), scale.positionOf(high)];
        expect(from).toBeGreaterThanOrEqual(0);
        expect(to).toBeLessThanOrEqual(1);
        expect(to).toBeGreaterThanOrEqual(from);
        expect(scale.ticks.length).toBeGreaterThanOrEqual(2);
        expect(scale.ticks.length).toBeLessThanOrEqual(12);
      }
    }),
  );
});

test('tick labels are as short as possible', () => {
  expect([0, 0.5, 5000, 20_000, 2_500_000].map(tickText)).toEqual([
    '0',
    '0.5',
    '5000',
    '20k',
    '2.5M',
  ]);
});
