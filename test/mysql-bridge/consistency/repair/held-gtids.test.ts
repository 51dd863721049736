import { expect, test } from 'vitest';
import { heldGtids } from '../../../../mysql-bridge/consistency/repair/held-gtids.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  classifyExecuted,
  classifyReused,
} from '../../../../mysql-bridge/replication/role/core/server-trust.ts';
import type { RebuildMark } from '../../../../mysql-bridge/server/mysql-server.ts';

// The log has nine transactions, all written by one server.

const writer = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa';
const replica = 'bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb';
const set = (numbers: string): string => numbers && `${writer}:${numbers}`;
const plain: RebuildMark = { reason: 'errant transactions', gtids: '', atMs: 0 };
const reused = { ...plain, ...classifyReused(set('1')) };
const reset = (numbers: string, more: Partial<RebuildMark> = {}): RebuildMark => ({
  ...plain,
  ...classifyExecuted({ unacked: '', errant: '', vanished: set(numbers) }),
  ...more,
});

test.for<[string, string, RebuildMark, executed: string, held: string | null]>([
  ['a replica that lags', replica, plain, '1-5', '1-5'],
  ['a primary with errant commits', writer, plain, '1-11', '1-9'],
  ['a replica that was reset at the end of the log', replica, reset('1-9'), '', '1-9'],
  ['a replica that was reset, and went on', replica, reset('1-5'), '6-7', '1-7'],
  ['a replica that was reset somewhere', replica, reset('1-5'), '', null],
  ['the primary that was reset', writer, reset('1-5', { wasPrimary: true }), '', '1-9'],
  ['the last writer with a mark of version 0.3.0', writer, reset('1-5'), '', null],
  ['the last writer after a restart', writer, reset('1-5', { wasPrimary: false }), '', null],
  ['the primary that repeated a GTID', writer, reused, '', '1-9'],
  ['an interrupted repair', replica, { ...plain, heldGtids: set('1-5') }, '', '1-5'],
])('the transactions in the marked data of %s', ([, serverUuid, mark, executed, held]) => {
  const found = heldGtids({
    mark,
    serverUuid,
    executed: GtidSet.parse(set(executed)),
    committed: GtidSet.parse(set('1-9')),
    lastWriter: writer,
    isVanishedPrefix: true,
  });

  expect(found?.toString() ?? null).toBe(held && set(held));
});
