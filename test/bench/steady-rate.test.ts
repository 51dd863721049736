import { expect, test } from 'vitest';
import { isSteady } from '../../bench/core/steady-rate.ts';

test('a rising rate needs more warm-up, and one slow slice does not', () => {
  expect(isSteady([100, 104, 108, 112, 116, 120])).toBe(false);
  expect(isSteady([40, 101, 99, 100, 103, 98])).toBe(true);
});
