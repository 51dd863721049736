import { expect, test } from 'vitest';
import { ReaderHolds } from '../../../../../mysql-bridge/replication/role/core/reader-holds.ts';

const reader = { connectionId: 7, user: 'app', object: 'TABLE.shop.orders' };
const other = { ...reader, connectionId: 8 };

test('a reader has its time from when the applier first waited for it', () => {
  const holds = new ReaderHolds();
  expect(holds.look([reader], { nowMs: 1000, holdMs: 500 })).toEqual([]);
  expect(holds.look([reader, other], { nowMs: 1499, holdMs: 500 })).toEqual([]);
  expect(holds.look([other, reader], { nowMs: 1500, holdMs: 500 })).toEqual([
    { ...reader, sinceMs: 1000 },
  ]);
});

test('who leaves the way and comes back begins anew', () => {
  const holds = new ReaderHolds();
  holds.look([reader], { nowMs: 0, holdMs: 500 });
  holds.look([], { nowMs: 400, holdMs: 500 });
  expect(holds.look([reader], { nowMs: 600, holdMs: 500 })).toEqual([]);
  expect(holds.all).toEqual([{ ...reader, sinceMs: 600 }]);
});

test('without any patience a reader ends when it is first seen', () => {
  expect(new ReaderHolds().look([reader], { nowMs: 0, holdMs: 0 })).toHaveLength(1);
});
