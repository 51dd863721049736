import { expect, test } from 'vitest';
import { ReaderHolds } from '../../../../../mysql-bridge/replication/role/core/reader-holds.ts';

const reader = { connectionId: 7, user: 'app', object: 'TABLE.shop.orders' };
const other = { ...reader, connectionId: 8 };

test("a reader's time counts from when it first blocked the applier", () => {
  const holds = new ReaderHolds();
  expect(holds.observe([reader], { nowMs: 1000, holdMs: 500 })).toEqual([]);
  expect(holds.observe([reader, other], { nowMs: 1499, holdMs: 500 })).toEqual([]);
  expect(holds.observe([other, reader], { nowMs: 1500, holdMs: 500 })).toEqual([
    { ...reader, sinceMs: 1000 },
  ]);
});

test('the time starts over for a reader that stops blocking and blocks again', () => {
  const holds = new ReaderHolds();
  holds.observe([reader], { nowMs: 0, holdMs: 500 });
  holds.observe([], { nowMs: 400, holdMs: 500 });
  expect(holds.observe([reader], { nowMs: 600, holdMs: 500 })).toEqual([]);
  expect(holds.all).toEqual([{ ...reader, sinceMs: 600 }]);
});

test('with a hold time of 0, a blocking reader is ended at once', () => {
  expect(new ReaderHolds().observe([reader], { nowMs: 0, holdMs: 0 })).toHaveLength(1);
});

test.each([
  [30_000, null, false],
  [2000, null, true],
  [30_000, 30_000, true],
])('a reader gets %i ms with the setting %s and a queue: %s', (limitMs, holdMs, hasQueue) => {
  const holds = new ReaderHolds();
  const overdueAt = (nowMs: number) =>
    holds.observe([{ ...reader, hasQueue }], { nowMs, holdMs }).length;
  expect([0, limitMs - 1, limitMs].map(overdueAt)).toEqual([0, 0, 1]);
});
