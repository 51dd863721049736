import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeEntryPayload,
  encodeEntryPayload,
} from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { Backlog } from '../../../../mysql-bridge/replication/flow/backlog.ts';
import { PayloadCosts } from '../../../../mysql-bridge/replication/flow/payload-cost.ts';
import type { Entry } from '../../../../raft/core/entry.ts';
import { buildTransaction } from '../../../simulation/mysql/event-bytes.ts';
import { slowAlterComment } from '../../../simulation/mysql/sql-text.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { mustReach } from '../../../support/must-reach.ts';
import { buildLog, type PayloadMaker, steps } from '../ledger/log-arbitrary.ts';

/** Transaction number N is an ALTER that took N seconds. */
const alterPayload =
  (startOf: (number: number) => number): PayloadMaker =>
  (gtid, { fragment, fragments }) => {
    const number = Number(gtid.number);
    const comment = slowAlterComment(number, 0);
    const events = buildTransaction(
      { edits: [], schemaChange: { kind: 'alter-table', table: 'orders', comment } },
      {
        serverId: 1,
        timestampSeconds: startOf(number),
        serverUuid: new Uint8Array(16),
        number,
        lastCommitted: 0,
        sequenceNumber: 1,
        xid: 1,
        offset: 4,
      },
    );
    const isFinal = fragment === fragments - 1;
    const transactionBytes = BigInt(events.length * fragments);
    return encodeEntryPayload({ gtid, fragment, isFinal, transactionBytes, events });
  };

test('every ALTER that a server lacks counts once, also one before the checkpoint of the ledger', async () => {
  let clockSeconds = 0;
  const oneAfterAnother = alterPayload(() => {
    clockSeconds += 1000;
    return clockSeconds;
  });
  const reach = mustReach({ 'before the checkpoint': 15, 'after it': 15 });
  await fc.assert(
    fc.property(steps, fc.nat(), fc.nat(), async (plan, checkpointAt, appliedAt) => {
      const { entries, transactions } = buildLog(plan, oneAfterAnother);
      const ends = [0, ...transactions.map(({ finalIndex }) => finalIndex)];
      const settledIndex = ends[checkpointAt % ends.length] ?? 0;
      const appliedIndex = ends[appliedAt % ends.length] ?? 0;
      const log = new ArrayRaft(entries);
      log.commit();
      const onEntries = (listener: (read: readonly Entry[]) => void): void =>
        listener(entries.slice(settledIndex));
      const backlog = new Backlog({ log, ledger: { settledIndex, onEntries } });

      await backlog.readBackTo(appliedIndex);

      reach(appliedIndex < settledIndex ? 'before the checkpoint' : 'after it');
      const seconds = transactions
        .filter(({ finalIndex }) => finalIndex > appliedIndex)
        .reduce((sum, { gtid }) => sum + Number(gtid.number), 0);
      expect(backlog.costs.between(appliedIndex).statementMs).toBe(1000 * seconds);
    }),
  );
});

test('the time since SET timestamp does not count again for each statement of a session', () => {
  const costs = new PayloadCosts();
  const serverUuid = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa';
  const payloadOf = (number: bigint) =>
    alterPayload(() => 1)({ serverUuid, tag: '', number }, { fragment: 0, fragments: 1 });

  const counted = [60n, 60n, 63n].map(
    (seconds) => costs.next(decodeEntryPayload(payloadOf(seconds))).statementMs,
  );

  expect(counted).toEqual([60_000, 0, 3000]);
});
