import { expect, test } from 'vitest';
import {
  decodeLogStarts,
  encodeLogStarts,
  logStartOf,
  withLogStart,
} from '../../../../mysql-bridge/storage/snapshot/log-start.ts';
import { snapshotAt } from '../../../node/backup/numbered-log.ts';

function startAt(index: number) {
  return logStartOf(snapshotAt(index).manifest);
}

test('the start that the log on disk has reached stays until it reaches a later one', () => {
  const indexesAt = (reached: number): number[] =>
    withLogStart([startAt(2), startAt(5)], startAt(9), reached).map(({ index }) => index);

  expect([4, 8, 9].map(indexesAt)).toEqual([[2, 5, 9], [5, 9], [9]]);
});

test('log starts are read as they were written, and a changed file is refused', () => {
  const starts = [startAt(2), startAt(5)];
  const text = encodeLogStarts(starts);

  expect(decodeLogStarts(text)).toEqual(starts);
  expect(() => decodeLogStarts(text.replace('5', '6'))).toThrow();
});
