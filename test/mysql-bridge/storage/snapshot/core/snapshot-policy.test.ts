import { expect, test } from 'vitest';
import {
  copyFault,
  isSnapshotDue,
  keepsStandingSnapshots,
  keptSnapshots,
  keptTemporarily,
  snapshotBackOffMs,
} from '../../../../../mysql-bridge/storage/snapshot/core/snapshot-policy.ts';
import { label } from './reporting-peer.ts';

test('a replica is copied, and a primary only where there is no replica', () => {
  const quiet = { isAlone: false, isRebuilding: false };
  expect(copyFault({ ...quiet, role: 'replica' })).toBeNull();
  expect(copyFault({ ...quiet, role: 'primary' })).toContain('only replicas are copied');
  expect(copyFault({ ...quiet, role: 'primary', isAlone: true })).toBeNull();
  for (const role of ['catching-up', 'taking-over', 'quiescing', 'fencing', 'starting'])
    expect(copyFault({ ...quiet, role, isAlone: true })).toContain(role);
});

test('a server that is being rebuilt is not worth a copy', () => {
  expect(copyFault({ role: 'replica', isAlone: false, isRebuilding: true })).toContain('rebuilt');
});

test.each([
  [{}, false],
  [{ isAskedFor: true }, true],
  [{ serverCount: 2 }, true],
])('with %j a node keeps standing snapshots: %s', (facts, isStanding) => {
  const usual = { isAskedFor: false, serverCount: 3 };

  expect(keepsStandingSnapshots({ ...usual, ...facts })).toBe(isStanding);
});

test('without standing snapshots, the newest stays until it is old or a backup has it', () => {
  const takenMs = Date.parse(label(9).takenAt);
  const facts = { trusted: [label(5), label(9)], backedUp: [], nowMs: takenMs + 99, ageMsMax: 100 };

  expect(keptTemporarily(facts)).toEqual([9]);
  expect(keptTemporarily({ ...facts, nowMs: takenMs + 100 })).toEqual([]);
  expect(keptTemporarily({ ...facts, backedUp: [9] })).toEqual([]);
});

test.each([
  [{ grownBytes: 99 }, false],
  [{ grownBytes: 100, tableBytes: 100 }, true],
  [{ grownBytes: 499, tableBytes: 500 }, false],
  [{ grownBytes: 500, tableBytes: 500 }, true],
  [{ grownBytes: 1e12, idlePolls: 1 }, false],
  [{ grownBytes: 1, ageMs: 1000 }, true],
  [{ grownBytes: 0, ageMs: 1000 }, false],
  [{ grownBytes: 1e12, ageMs: 1000, everyLogBytes: 0 }, false],
])('with %j a snapshot is due: %s', (since, isDue) => {
  expect(
    isSnapshotDue({
      everyLogBytes: 100,
      everyMs: 1000,
      ageMs: 0,
      tableBytes: 0,
      idlePolls: 2,
      ...since,
    }),
  ).toBe(isDue);
});

test('the pause after attempts that failed grows to half an hour', () => {
  expect([1, 2, 3, 99].map((failures) => snapshotBackOffMs(failures, 5000))).toEqual([
    5000, 20_000, 80_000, 1_800_000,
  ]);
});

test.each([
  ['the newest ones', {}, [20, 100]],
  ['one that is being sent', { count: 1, holds: [{ by: 'n2', index: 9 }] }, [9, 100]],
  ['one that the log on disk continues', { count: 1, reachedIndex: 99 }, [20, 100]],
  ['trusted ones', { trusted: [9] }, [9]],
  ['all, where none is trusted', { trusted: [] }, [9, 20, 100]],
])('kept: %s', (_, facts, kept) => {
  const held = [9, 20, 100];

  expect(
    keptSnapshots({ held, trusted: held, holds: [], reachedIndex: 100, count: 2, ...facts }),
  ).toEqual(kept);
});
