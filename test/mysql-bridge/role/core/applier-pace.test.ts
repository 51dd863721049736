import { expect, test } from 'vitest';
import { ApplierPace } from '../../../../mysql-bridge/role/core/applier-pace.ts';
import { logIndex } from '../../../../raft/core/types.ts';

/** Looks every 100 ms at a replica that has come so far. */
function paceAfter(commitIndex: number, applied: readonly number[], longBytes = 0): ApplierPace {
  const pace = new ApplierPace();
  for (const [look, index] of applied.entries()) {
    const place = { appliedIndex: logIndex(index), commitIndex: logIndex(commitIndex) };
    pace.look({ nowMs: look * 100, longBytes, ...place });
  }
  return pace;
}

test('a replica that has applied everything could take over at once', () => {
  expect(paceAfter(50, [10, 50]).takeOverMs).toBe(0);
});

test('what is left is divided by the pace of late', () => {
  expect(paceAfter(1000, [0, 100, 200, 300]).takeOverMs).toBe(700);
});

test('one long transaction is taken to need as long again as it has taken', () => {
  const pace = paceAfter(101, [0, 100, 100, 100, 100, 100]);
  expect(pace.standstillMs).toBe(400);
  expect(pace.takeOverMs).toBe(400);
});

test('a large transaction is expected by its size, before any of that time has passed', () => {
  expect(paceAfter(200, [0, 100], 100e6).takeOverMs).toBe(10_000);
});

test('a replica with nothing to apply does not stand still', () => {
  expect(paceAfter(100, [100, 100, 100]).standstillMs).toBe(0);
});

test('another server begins with no past but the pace of this machine', () => {
  const pace = paceAfter(101, [0, 100, 100, 100]);
  pace.forget();
  expect(pace.standstillMs).toBe(0);
  expect(pace.takeOverMs).toBe(0);
});
