import { expect, test } from 'vitest';
import {
  logBudget,
  mustDeleteSetAside,
  retainedLogBytes,
} from '../../../../../mysql-bridge/storage/snapshot/core/disk-space.ts';

const mebibyte = 1024 * 1024;

test.for([
  { free: 99_976, log: 24, budget: 90_000 },
  { free: 10_000, log: 24, budget: 9000 },
  { free: 1500, log: 548, budget: 1024 },
  { free: 33, log: 277, budget: 155 },
  { free: 0, log: 10, budget: 32 },
])('with $free MiB free and $log MiB of log, the log may take $budget MiB', (sizes) => {
  const budget = logBudget({
    freeBytes: sizes.free * mebibyte,
    logBytes: sizes.log * mebibyte,
    logBytesMin: 32 * mebibyte,
  });

  expect(budget / mebibyte).toBe(sizes.budget);
});

test('a log that is due for compaction takes at most half of its budget', () => {
  expect(retainedLogBytes(1024, 100_000)).toBe(1024);
  expect(2 * retainedLogBytes(1024, 160)).toBe(80);
});

test.for([
  { setAside: 1000, free: 5000, needed: 0, goes: false },
  { setAside: 1000, free: 255, needed: 0, goes: true },
  { setAside: 100_000, free: 9000, needed: 0, goes: true },
  { setAside: 1000, free: 900, needed: 1200, goes: true },
])('$setAside MiB that are set aside, $free free, $needed needed: deleted $goes', (sizes) => {
  const isInTheWay = mustDeleteSetAside({
    setAsideBytes: sizes.setAside * mebibyte,
    freeBytes: sizes.free * mebibyte,
    neededBytes: sizes.needed * mebibyte,
  });

  expect(isInTheWay).toBe(sizes.goes);
});
