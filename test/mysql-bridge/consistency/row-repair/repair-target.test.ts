import { expect, test } from 'vitest';
import { silentLogger } from '../../../../base/logger.ts';
import type { RowRepairStep } from '../../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import { RepairTarget } from '../../../../mysql-bridge/consistency/row-repair/repair-target.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { raftStatus } from '../../../support/node-status.ts';

const table = { schema: 'shop', name: 'orders' };
const key = [{ raw: '5', shown: '5' }];
const low = { table, range: { after: null, upTo: key }, checksum: 'same' };
const high = { ...low, range: { after: key, upTo: null } };

test.each<[string, readonly RowRepairStep[], readonly string[]]>([
  [
    'deletes from a table that it has not named',
    [{ step: 'delete', ...low, table: { ...table, name: 'other' } }],
    [],
  ],
  [
    'verifies one range twice, and another one never',
    [
      { step: 'delete', ...low },
      { step: 'delete', ...high },
      { step: 'verify', ...low },
      { step: 'verify', ...low },
      { step: 'commit' },
    ],
    ['delete', 'delete'],
  ],
])('a repair that %s is rolled back', async (_what, steps, done) => {
  const calls: string[] = [];
  const record = (call: string) => async () => void calls.push(call);
  const admin = {
    setSuperReadOnly: (isOn: boolean) => record(isOn ? 'protect' : 'open')(),
    syncToDisk: record('sync'),
  };
  const target = new RepairTarget({
    raft: { status: raftStatus() },
    admin: () => admin,
    isReplica: () => true,
    copies: undefined,
    history: undefined,
    openTransaction: () => ({
      progress: 0,
      begin: record('begin'),
      delete: async () => calls.push('delete'),
      insert: record('insert'),
      checksum: async () => 'same',
      prepare: record('prepare'),
      commit: record('commit'),
      close: record('roll back'),
    }),
    clock: new FakeClock(),
    logger: silentLogger,
  });
  const begin = {
    step: 'begin',
    rowFormat: 2,
    primary: 'n1',
    gtids: '',
    tables: [table],
    unexplained: [],
  } as const;
  const run = async () => {
    for (const step of [begin, ...steps])
      await target.step({ name: 'repair', session: 's', with: step });
  };

  await expect(run()).rejects.toThrow('PRECONDITION_FAILED');
  await target.stop();

  expect(calls).toEqual(['begin', 'open', ...done, 'roll back', 'protect']);
});
