import { expect, onTestFinished, test } from 'vitest';
import { formatGtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { StatementFinder } from '../../../../mysql-bridge/replication/ledger/statement-finder.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { eventPayload, ledgerOf } from '../source/dump-fixtures.ts';
import { gtidOf } from './log-arbitrary.ts';

// `integration/statement-finder.test.ts` has the statements of a real server.

const gtid = gtidOf(1);
const text = formatGtid(gtid);

/** A log whose one transaction is not committed yet. */
async function setUp() {
  const [raft, clock] = [new ArrayRaft(), new FakeClock()];
  const ledger = await ledgerOf(raft);
  onTestFinished(() => ledger.close());
  raft.append(1, eventPayload(gtid));
  return { raft, ledger, clock, finder: new StatementFinder({ log: raft, ledger, clock }) };
}

test('a lookup waits until the transaction is committed on this node', async () => {
  const { raft, finder } = await setUp();
  const found = finder.find(text);
  await new Promise(setImmediate);
  raft.commit();
  expect(await found).toBe('rows');
});

test('256 lookups wait for five seconds, further ones not at all, and later ones work', async () => {
  const { raft, clock, finder } = await setUp();
  const waiting = Array.from({ length: 256 }, () => finder.find(text));
  expect(await finder.find(text)).toBeNull();
  clock.advance(5000);
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([null]));
  await new Promise(setImmediate);
  raft.commit();
  expect(await finder.find(text)).toBe('rows');
});

test('a compacted transaction, and a text that is not one GTID, are not found', async () => {
  const { raft, ledger, finder } = await setUp();
  raft.commit();
  await ledger.caughtUpTo(logIndex(1));
  for (const other of ['', 'nonsense', `${text}-2`]) expect(await finder.find(other)).toBeNull();
  raft.change({ appliedIndex: logIndex(1) });
  raft.compact(await ledger.purge(logIndex(1)));
  expect(await finder.find(text)).toBeNull();
});
