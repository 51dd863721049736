import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../../base/logger.ts';
import {
  decodeEntryPayload,
  encodeEntryPayload,
} from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import type { Gtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import type { LoggedContent } from '../../../../mysql-bridge/replication/cut/binlog-comparison.ts';
import { LogWalk } from '../../../../mysql-bridge/replication/ledger/log-walk.ts';
import { TransactionLedger } from '../../../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { mustReach } from '../../../support/must-reach.ts';
import {
  type BuiltLog,
  buildLog,
  gtidOf,
  type Step,
  serverA,
  serverB,
  steps,
} from './log-arbitrary.ts';

const markEntries = 3;

test('transactions that are looked up in log order are found byte by byte, in any log (G9)', async () => {
  const reach = mustReach({ found: 200 });
  await fc.assert(
    fc.property(steps, fc.iterator(fc.boolean(), { minLength: Infinity }), async (plan, wanted) => {
      const log = buildLog(plan);
      const { raft, ledger } = await opened(log);
      const walk = new LogWalk({ log: raft, ledger });

      for (const transaction of log.transactions) {
        if (wanted.next().value !== true) continue;
        const found = await walk.find(transaction.gtid);
        reach('found');

        const fragments = log.entries.slice(transaction.firstIndex - 1, transaction.finalIndex);
        expect(await bytesOf(found)).toEqual(
          fragments.flatMap(({ payload }) => [...decodeEntryPayload(payload).events]),
        );
      }
      await ledger.close();
    }),
    { numRuns: 200 },
  );
});

test('a transaction that precedes the previous lookup is reported as out of order', async () => {
  const { raft, ledger } = await opened(buildLog(numbered(serverA, 9)));
  const walk = new LogWalk({ log: raft, ledger });

  expect(await walk.find(gtidOf(8, serverA))).toMatchObject({ kind: 'found' });
  expect(await walk.find(gtidOf(7, serverA))).toEqual({ kind: 'out-of-order' });
});

test('a transaction that commits after the walk has reached the end is found', async () => {
  const log = buildLog(numbered(serverA, 9));
  const { raft, ledger } = await opened(log, 8);
  const walk = new LogWalk({ log: raft, ledger });
  const first = await walk.find(gtidOf(8, serverA));
  const uncommitted = await walk.find(gtidOf(9, serverA));

  raft.commit();
  await ledger.caughtUpTo(raft.status.lastIndex);

  expect([first.kind, uncommitted.kind]).toEqual(['found', 'out-of-order']);
  expect(await walk.find(gtidOf(9, serverA))).toMatchObject({ kind: 'found' });
});

test('a long range between two lookups is skipped', async () => {
  const others = numbered(serverB, 500);
  const plan = [...numbered(serverA, 2), ...others, ...numbered(serverA, 1)];
  const { raft, ledger } = await opened(buildLog(plan, payloadOf4KiB));
  const walk = new LogWalk({ log: raft, ledger });
  const readByLedger = raft.readCount;

  const kinds = [];
  for (const number of [1, 2, 3]) kinds.push((await walk.find(gtidOf(number, serverA))).kind);

  expect(kinds).toEqual(['found', 'found', 'found']);
  // A batch is 256 KiB: one from the front, and a short one from the last mark.
  expect(raft.readCount - readByLedger).toBeLessThan(64 + 2 * markEntries);
});

test('a transaction whose preceding mark was compacted is not compared', async () => {
  const { raft, ledger } = await opened(buildLog(numbered(serverA, 20)));
  raft.change({ firstIndex: logIndex(10) });
  const walk = new LogWalk({ log: raft, ledger });

  expect(await walk.find(gtidOf(3, serverA))).toEqual({ kind: 'compacted' });
  expect(await walk.find(gtidOf(19, serverA))).toMatchObject({ kind: 'found' });
});

function payloadOf4KiB(gtid: Gtid): Uint8Array {
  const events = new Uint8Array(4096);
  const transactionBytes = BigInt(events.length);
  return encodeEntryPayload({ gtid, fragment: 0, isFinal: true, transactionBytes, events });
}

function numbered(server: string, count: number): Step[] {
  return Array.from({ length: count }, () => ({ kind: 'transaction', server, fragments: 1 }));
}

async function opened(
  log: BuiltLog,
  commitIndex: number = log.entries.length,
): Promise<{ readonly raft: ArrayRaft; readonly ledger: TransactionLedger }> {
  const raft = new ArrayRaft(log.entries);
  raft.commit(commitIndex);
  const ledger = await TransactionLedger.open({
    raft,
    checkpointPath: null,
    logger: silentLogger,
    limits: { checkpointEntries: 1000, markEntries, marksMax: 512 },
    onFailure: (error) => {
      throw error;
    },
  });
  await ledger.caughtUpTo(logIndex(commitIndex));
  return { raft, ledger };
}

async function bytesOf(content: LoggedContent): Promise<readonly number[]> {
  if (content.kind !== 'found') throw new Error(`it is ${content.kind}`);
  const bytes: number[] = [];
  for await (const piece of content.events) bytes.push(...piece);
  return bytes;
}
