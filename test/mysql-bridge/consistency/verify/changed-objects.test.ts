import { expect, test } from 'vitest';
import { mayHaveChanged } from '../../../../mysql-bridge/consistency/verify/changed-objects.ts';
import { StatementLog } from '../../../../mysql-bridge/consistency/verify/statement-log.ts';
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

/** The log begins with a flush, so that no rows of the grant tables wait for one. */
async function statementsOf(...texts: readonly string[]): Promise<StatementLog> {
  const log = new ArrayRaft();
  for (const [at, text] of ['FLUSH PRIVILEGES', ...texts].entries())
    log.append(1, statementPayload(gtidOf(at + 1), 1, text));
  log.change({ commitIndex: logIndex(texts.length + 1) });
  const statements = new StatementLog({ log, clock: new FakeClock() }, 0);
  await statements.readUpTo(texts.length + 1, new AbortController().signal);
  return statements;
}

function changedAfter(index: number, statements: StatementLog): readonly string[] {
  return objects
    .filter((one) => mayHaveChanged(statements.runsAfter(index), one))
    .map(({ kind }) => kind);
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
  expect(changedAfter(1, await statementsOf(text))).toEqual(kinds);
});

test('verified rows change nothing, but a forgotten statement may have changed everything', async () => {
  const statements = await statementsOf('CREATE USER bert', 'BEGIN', 'BEGIN');

  statements.beginAfter(4);

  expect(changedAfter(2, statements)).toEqual([]);
  expect(changedAfter(1, statements)).toEqual(objects.map(({ kind }) => kind));
});

test.for([
  ['ALTER TABLE shop.other CHANGE c c INT', []],
  ['RENAME TABLE shop.other TO shop.another', []],
  ['DROP PROCEDURE shop.refund', []],
  ['ALTER TABLE shop.items ADD note TEXT', ['view']],
  ['ALTER TABLE shop.items CHANGE id item INT', ['table', 'trigger', 'view']],
  ['RENAME TABLE shop.goods TO shop.items', ['table', 'trigger', 'view']],
  ['ALTER TABLESPACE cold RENAME TO frozen', ['table', 'trigger', 'view']],
  ['ALTER DATABASE shop CHARSET latin1', ['table', 'trigger', 'view']],
] as const)(
  'of the definitions that depend on shop.items, %s may change: %s',
  async ([text, kinds]) => {
    const dependencies = [
      { schema: 'shop', name: '' },
      { schema: 'shop', name: 'items' },
      { schema: '', name: 'cold' },
    ];
    const runs = (await statementsOf(text)).runsAfter(1);

    const changed = objects
      .slice(1)
      .filter((one) => mayHaveChanged(runs, { ...one, dependencies }));

    expect(changed.map(({ kind }) => kind)).toEqual(kinds);
  },
);
