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
