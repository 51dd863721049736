import { expect, test } from 'vitest';
import { changedObjects } from '../../../../mysql-bridge/consistency/verify/changed-objects.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { statementPayload } from '../../../node/backup/statement-payload.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { gtidOf } from '../../replication/ledger/log-arbitrary.ts';

const objects = [
  { kind: 'account', name: 'anna@%' },
  { kind: 'table', name: 'shop.orders' },
  { kind: 'rows', name: 'shop.orders' },
  { kind: 'trigger', name: 'shop.audit' },
  { kind: 'view', name: 'shop.totals' },
] as const;

async function changedAfter(after: number, texts: readonly string[]): Promise<readonly string[]> {
  const log = new ArrayRaft();
  for (const [at, text] of texts.entries())
    log.append(1, statementPayload(gtidOf(at + 1), 1, text));
  log.change({ commitIndex: logIndex(texts.length) });
  const changed = await changedObjects({ log, clock: new FakeClock() }, { after, objects });
  return changed.map(({ kind }) => kind);
}

test.for([
  ['GRANT INSERT ON *.* TO anna', ['account', 'view']],
  ['CREATE USER bert', ['view']],
  ['FLUSH PRIVILEGES', ['view']],
  ['ALTER TABLE shop.orders ADD note TEXT', ['table', 'rows', 'view']],
  ['ALTER TABLE shop.log EXCHANGE PARTITION p WITH TABLE shop.orders', ['table', 'rows', 'view']],
  ['ALTER TABLESPACE cold RENAME TO frozen', ['table', 'trigger', 'view']],
  ['DROP TABLE shop.items', ['view']],
  ['RENAME TABLE shop.items TO shop.goods', ['table', 'trigger', 'view']],
  ['ALTER TABLE shop.items CHANGE id item INT', ['table', 'trigger', 'view']],
] as const)('%s may change: %s', async ([text, kinds]) => {
  expect(await changedAfter(0, [text])).toEqual(kinds);
});

test('statements up to the log index do not count', async () => {
  expect(await changedAfter(1, ['GRANT INSERT ON *.* TO anna', 'BEGIN'])).toEqual([]);
});
