import { expect, test } from 'vitest';
import { ClusterOutage } from '../../../cli/import/core/outage.ts';

/** The first of these minutes of failures at which the import gives up. */
function givesUpAt(...minutes: readonly number[]): number | undefined {
  const outage = new ClusterOutage();
  return minutes.find((minute) => outage.isTooLongAt(minute * 60_000));
}

test('an index that is built for hours is repeated after each failover', () => {
  expect(givesUpAt(180, 180.1, 300, 300.1, 301)).toBeUndefined();
});

test('the import gives up five minutes after its work was interrupted', () => {
  expect(givesUpAt(180, 181, 182, 183, 184, 185, 186, 187)).toBe(186);
});

test('a long statement that never succeeds is not repeated for ever', () => {
  expect(givesUpAt(10, 20, 30, 40, 50, 60, 70)).toBe(60);
});
