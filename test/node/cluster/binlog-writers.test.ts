import { expect, test } from 'vitest';
import { BinlogWriters } from '../../../node/cluster/binlog-writers.ts';

test('only the statement of the connection that wrote is refused, and only for an hour', () => {
  const writers = new BinlogWriters();
  writers.wrote(7, 0);

  writers.cutOff('select ?', 8, 0);
  writers.cutOff('call report', 7, 0);
  writers.cutOff('call other', 7, 0);

  expect(writers.refused(3_599_999)).toEqual(['call report']);
  expect(writers.refused(3_600_000)).toEqual([]);
});

test('a write that bypassed the proxy is not blamed on a later session with the same id', () => {
  const writers = new BinlogWriters();
  writers.wrote(7, 0);

  expect(writers.cutOff('select ?', 7, 60_000)).toBe(false);
});
