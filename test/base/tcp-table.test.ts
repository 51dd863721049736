import { endianness } from 'node:os';
import { expect, test } from 'vitest';
import { socketsIn } from '../../base/tcp-table.ts';

const table = `
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100000A:1BC0 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 100 1 0
   1: 0100000A:1BC0 0200000A:D431 03 00000000:00000000 01:00000064 00000000   999        0 0 0 0
   2: 0100000A:1BC0 0300000A:D432 01 00000010:00000000 01:00000190 0000000B   999        0 102 2 0
   3: 0100000A:1BC0 0400000A:D433 01 00000000:00000000 02:00000190 00000000   999        3 103 2 0
   4: 0100000A:1BC0 0500000A:D434 01 00000000:00000000 02:00000190 00000000   999        0 104 2 0
`;

test.for([
  ['all', ['100', '0', '102', '103', '104']],
  ['listening', ['100']],
  ['halfOpen', ['0']],
  ['unanswered', ['102', '103']],
] as const)('the selection %s has its sockets and no others', ([which, inodes]) => {
  expect(socketsIn(table, which).map(({ inode }) => inode)).toEqual(inodes);
});

test.skipIf(endianness() !== 'LE')('retransmissions and probes both count as attempts', () => {
  expect(socketsIn(table, 'unanswered')).toEqual([
    { localPort: 7104, remoteAddress: '10.0.0.3', remotePort: 54322, attempts: 11, inode: '102' },
    { localPort: 7104, remoteAddress: '10.0.0.4', remotePort: 54323, attempts: 3, inode: '103' },
  ]);
});
