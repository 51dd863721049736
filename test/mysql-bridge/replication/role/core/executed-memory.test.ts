import { expect, test } from 'vitest';
import { GtidSet } from '../../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { ExecutedMemory } from '../../../../../mysql-bridge/replication/role/core/executed-memory.ts';

const uuid = '83e5dba5-e55d-11f1-b697-02fc00000001';
const same = { isSameProcess: true };
const next = { isSameProcess: false };

test.each([
  [
    'within one life it only grows',
    [
      ['1-4', same],
      ['1-5', same],
    ],
    ['', ''],
  ],
  [
    'a running server forgot some',
    [
      ['1-5', same],
      ['1-3', same],
    ],
    ['', '4-5'],
  ],
  [
    'a crash took back the newest',
    [
      ['1-5', same],
      ['1-3', next],
    ],
    ['', ''],
  ],
  [
    'after a start nothing is left',
    [
      ['1-5', same],
      ['', next],
    ],
    ['', '1-5'],
  ],
  [
    'a start does not hide a reset',
    [
      ['1-5', same],
      ['', same],
      ['', next],
    ],
    ['', '1-5', '1-5'],
  ],
  [
    'it never had any',
    [
      ['', next],
      ['', same],
      ['', next],
    ],
    ['', '', ''],
  ],
] as const)('vanished GTIDs: %s (G6, N8)', (_seen, polls, expected) => {
  const memory = new ExecutedMemory<GtidSet>();
  const forgotten = polls.map(([executed, life]) =>
    memory.observe(setOf(executed), life).toString(),
  );

  expect(forgotten).toEqual(expected.map((intervals) => setOf(intervals).toString()));
});

test('no GTID counts as vanished after the data was replaced', () => {
  const memory = new ExecutedMemory<GtidSet>();
  memory.observe(setOf('1-5'), same);
  memory.forget();

  expect(memory.observe(setOf(''), next).isEmpty).toBe(true);
});

function setOf(intervals: string): GtidSet {
  return GtidSet.parse(intervals === '' ? '' : `${uuid}:${intervals}`);
}
