import { endianness } from 'node:os';
import { expect, test } from 'vitest';
import { halfOpenAddresses } from '../../base/half-open-callers.ts';

test.skipIf(endianness() !== 'LE')('only unfinished handshakes with the port are found', () => {
  const table = [
    '   0: 0100000A:1BC0 00000000:0000 0A 00000000:00000000',
    '   1: 0100000A:1BC0 0200000A:D431 03 00000000:00000000',
    '   2: 0100000A:1BC0 0300000A:D432 01 00000000:00000000',
    '   3: 0100000A:1BC1 0400000A:D433 03 00000000:00000000',
    '   4: 000000FD000000000000000001000000:1BC0 000000FD000000000000000005000000:D434 03 0:0',
  ]
    .map((start) => `${start} 00:00000000 00000000     0        0 0 1 0000000000000000`)
    .join('\n');

  expect(halfOpenAddresses(table, 7104)).toEqual([
    '10.0.0.2',
    'fd00:0000:0000:0000:0000:0000:0000:0005',
  ]);
});
