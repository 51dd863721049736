import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../../base/logger.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { encodeCheckpoint } from '../../../../mysql-bridge/replication/ledger/ledger-checkpoint.ts';
import type {
  LedgerLimits,
  LedgerPace,
} from '../../../../mysql-bridge/replication/ledger/ledger-options.ts';
import { TransactionLedger } from '../../../../mysql-bridge/replication/ledger/transaction-ledger.ts';
import { EntryKind } from '../../../../raft/core/entry.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { mustReach } from '../../../support/must-reach.ts';
import { settle } from '../role/bridge-fakes.ts';
import {
  type BuiltLog,
  buildLog,
  gtidOf,
  payloadOf,
  serverA,
  serverB,
  steps,
} from './log-arbitrary.ts';

const smallLimits: LedgerLimits = {
  checkpointEntries: 5,
  checkpointBytes: Infinity,
  markEntries: 3,
  markBytes: Infinity,
  marksMax: 4,
};

function refuseFailure(error: unknown): never {
  throw error;
}

async function openLedger(
  raft: ArrayRaft,
  options: {
    readonly checkpointPath?: string;
    readonly onFailure?: (error: unknown) => void;
    readonly pace?: LedgerPace;
    readonly snapshots?: readonly string[];
  } = {},
): Promise<TransactionLedger> {
  return await TransactionLedger.open({
    raft,
    checkpointPath: options.checkpointPath ?? null,
    logger: silentLogger,
    limits: smallLimits,
    snapshots: { held: (options.snapshots ?? []).map((ledger) => ({ ledger })) },
    ...(options.pace !== undefined && { pace: options.pace }),
    onFailure: options.onFailure ?? refuseFailure,
  });
}

async function withDirectory(run: (path: string) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'ledger-'));
  try {
    await run(join(directory, 'ledger.json'));
  } finally {
    await rm(directory, { recursive: true });
  }
}

test('what is committed and how far it is applied agree with a naive reading of any log', async () => {
  // Goal: fragments, abandoned fragments, no-ops, two servers (HAZARDS G9); commit index and
  // executed set at any place.
  const reach = mustReach({ behind: 30, current: 10, long: 30 });
  await fc.assert(
    fc.property(steps, fc.nat(), fc.nat(), async (plan, commitAt, executedAt) => {
      const log = buildLog(plan);
      const commitIndex = commitAt % (log.entries.length + 1);
      const committed = log.transactions.filter(({ finalIndex }) => finalIndex <= commitIndex);
      const executedCount = executedAt % (committed.length + 1);
      const executed = GtidSet.of(...committed.slice(0, executedCount).map(({ gtid }) => gtid));
      const raft = new ArrayRaft(log.entries);
      const ledger = await openLedger(raft);

      raft.commit(commitIndex);
      await ledger.caughtUpTo(logIndex(commitIndex));

      const all = GtidSet.of(...committed.map(({ gtid }) => gtid));
      expect(ledger.committed.toString()).toBe(all.toString());
      expect(ledger.ledgerIndex).toBe(commitIndex);
      expect(ledger.lastTransaction?.gtid).toEqual(committed.at(-1)?.gtid);
      const missing = committed[executedCount];
      const applied = await ledger.indexOfApplied(executed);
      reach(missing === undefined ? 'current' : 'behind');
      if (missing !== undefined) expect(applied).toBe(missing.firstIndex - 1);
      else expect(applied).toBe(beforeUnfinished(log, commitIndex));
      if (committed.some(({ firstIndex, finalIndex }) => finalIndex > firstIndex)) reach('long');
      await ledger.close();
    }),
    { numRuns: 150 },
  );
});

/**
 * With everything applied: the commit index, or what is before fragments at its end that may still
 * become a transaction.
 */
function beforeUnfinished(log: BuiltLog, commitIndex: number): number {
  const isCovered = (at: number): boolean =>
    log.transactions.some(
      ({ firstIndex, finalIndex }) =>
        firstIndex <= at && at <= finalIndex && finalIndex <= commitIndex,
    );
  let index = commitIndex;
  while (log.entries[index - 1]?.kind === EntryKind.data && !isCovered(index)) index -= 1;
  return index;
}

test('holes in the executed set are found wherever they are', async () => {
  const reach = mustReach({ hole: 30, whole: 1 });
  await fc.assert(
    fc.property(
      steps,
      fc.iterator(fc.boolean(), { minLength: Infinity }),
      async (plan, choices) => {
        const log = buildLog(plan);
        const executed = log.transactions.filter(() => choices.next().value === true);
        const raft = new ArrayRaft(log.entries);
        const ledger = await openLedger(raft);
        raft.commit();
        await ledger.caughtUpTo(logIndex(log.entries.length));

        const set = GtidSet.of(...executed.map(({ gtid }) => gtid));
        const first = await ledger.firstIndexToSend(set);

        const missing = log.transactions.find(({ gtid }) => !set.has(gtid));
        reach(missing === undefined ? 'whole' : 'hole');
        if (missing !== undefined) expect(first).toBe(missing.firstIndex);
        else expect(first).toBeGreaterThan(log.transactions.at(-1)?.finalIndex ?? 0);
        await ledger.close();
      },
    ),
    { numRuns: 100 },
  );
});

test('the first missing transaction is reported, as a gap if a later one is executed (G6)', async () => {
  await fc.assert(
    fc.property(steps, fc.array(fc.boolean(), { minLength: 1 }), async (plan, choices) => {
      const log = buildLog(plan);
      const raft = new ArrayRaft(log.entries);
      const ledger = await openLedger(raft);
      raft.commit();
      await ledger.caughtUpTo(logIndex(log.entries.length));
      const isThere = log.transactions.map(
        (_, position) => choices[position % choices.length] === true,
      );
      const errant = gtidOf(1_000_000);
      const executed = GtidSet.of(
        ...log.transactions.filter((_, position) => isThere[position]).map(({ gtid }) => gtid),
        errant,
      );

      const first = isThere.indexOf(false);
      const hasLater = first !== -1 && isThere.includes(true, first);
      const expected =
        first === -1 ? null : { gtid: log.transactions[first]?.gtid, isGap: hasLater };
      expect(await ledger.missingIn(executed)).toEqual(expected);
      await ledger.close();
    }),
    { numRuns: 100 },
  );
});

test('a ledger opened from any checkpoint is the ledger that read everything', async () => {
  await fc.assert(
    fc.property(steps, fc.nat(), async (plan, commitAt) => {
      const log = buildLog(plan);
      const commitIndex = commitAt % (log.entries.length + 1);
      await withDirectory(async (checkpointPath) => {
        const raft = new ArrayRaft(log.entries);
        const first = await openLedger(raft, { checkpointPath });
        raft.commit(commitIndex);
        await first.caughtUpTo(logIndex(commitIndex));
        await first.close();

        const second = await openLedger(raft, { checkpointPath });
        raft.commit();
        await second.caughtUpTo(logIndex(log.entries.length));

        const whole = await openLedger(raft);
        await whole.caughtUpTo(logIndex(log.entries.length));
        expect(second.committed.toString()).toBe(whole.committed.toString());
        expect(second.logHash).toBe(whole.logHash);
        expect(second.lastTransaction).toEqual(whole.lastTransaction);
        await Promise.all([second.close(), whole.close()]);
      });
    }),
    { numRuns: 40 },
  );
});

function logOf(count: number, fromNumber = 1): ArrayRaft {
  const raft = new ArrayRaft();
  for (let number = fromNumber; number < fromNumber + count; number += 1) {
    raft.append(1, payloadOf(gtidOf(number)));
  }
  return raft;
}

test('a ledger with a checkpoint reads only the entries after it', async () => {
  await withDirectory(async (checkpointPath) => {
    const raft = logOf(100);
    const first = await openLedger(raft, { checkpointPath });
    raft.commit(90);
    await first.caughtUpTo(logIndex(90));
    await first.close();
    raft.readCount = 0;

    const second = await openLedger(raft, { checkpointPath });

    expect(second.ledgerIndex).toBe(90);
    // The one entry that proves the checkpoint to be of this log.
    expect(raft.readCount).toBe(1);
    await second.close();
  });
});

test('a start after a crash reads few bytes again, however large the transactions are', async () => {
  await withDirectory(async (checkpointPath) => {
    const raft = logOf(100);
    raft.commit();
    const few = await raft.read({ first: logIndex(1), last: logIndex(10), bytesMax: Infinity });
    const checkpointBytes = few.reduce((sum, { payload }) => sum + payload.length, 0);
    const crashed = await TransactionLedger.open({
      raft,
      checkpointPath,
      logger: silentLogger,
      onFailure: refuseFailure,
      limits: { checkpointEntries: Infinity, checkpointBytes },
    });
    await crashed.caughtUpTo(logIndex(100));

    await expect
      .poll(async () => {
        const again = await openLedger(logOf(100), { checkpointPath });
        const { ledgerIndex } = again;
        await again.close();
        return ledgerIndex;
      })
      .toBeGreaterThan(80);
    await crashed.close();
  });
});

test('a checkpoint is known to be committed even before Raft has learned so after a start', async () => {
  await withDirectory(async (checkpointPath) => {
    const raft = logOf(10);
    const first = await openLedger(raft, { checkpointPath });
    raft.commit();
    await first.caughtUpTo(logIndex(10));
    await first.close();
    raft.change({ commitIndex: logIndex(0) });

    const second = await openLedger(raft, { checkpointPath });

    expect(second.hasTransaction(gtidOf(10))).toBe(true);
    // The applied index never exceeds Raft's commit index.
    expect(await second.indexOfApplied(second.committed)).toBe(0);
    await second.close();
  });
});

test.each([
  ['is of another log', () => logOf(10, 100)],
  ['covers more than the log holds', () => logOf(5)],
])('a checkpoint that %s is refused and the log is read instead', async (_name, otherLog) => {
  await withDirectory(async (checkpointPath) => {
    const raft = logOf(10);
    const first = await openLedger(raft, { checkpointPath });
    raft.commit();
    await first.caughtUpTo(logIndex(10));
    await first.close();

    const other = otherLog();
    const second = await openLedger(other, { checkpointPath });

    expect(second.ledgerIndex).toBe(0);
    other.commit();
    await second.caughtUpTo(other.status.lastIndex);
    expect(second.committed.count).toBe(BigInt(other.status.lastIndex));
    await second.close();
  });
});

test('a damaged checkpoint is refused and the log is read instead (HAZARDS N7)', async () => {
  await withDirectory(async (checkpointPath) => {
    const raft = logOf(10);
    raft.commit();
    const first = await openLedger(raft, { checkpointPath });
    await first.caughtUpTo(logIndex(10));
    await first.close();
    const text = await readFile(checkpointPath, 'utf8');
    await writeFile(checkpointPath, text.replace('"transactionCount":10', '"transactionCount":11'));

    const second = await openLedger(raft, { checkpointPath });

    expect(second.ledgerIndex).toBe(0);
    await second.caughtUpTo(logIndex(10));
    await second.close();
  });
});

test('a compacted log without a checkpoint cannot be opened', async () => {
  const raft = logOf(10);
  raft.change({ firstIndex: logIndex(4) });

  await expect(openLedger(raft)).rejects.toMatchObject({ code: 'MYSQL_LEDGER_LOG_COMPACTED' });
});

test('a transaction that is executed and not in the log is errant (HAZARDS G5, H26)', async () => {
  const raft = logOf(3);
  raft.commit();
  const ledger = await openLedger(raft);
  await ledger.caughtUpTo(logIndex(3));

  const errant = ledger.errantOf(GtidSet.parse(`${serverA}:1-5,${serverB}:7`));

  expect(errant.toString()).toBe(`${serverA}:4-5,\n${serverB}:7`);
  await ledger.close();
});

test('the applied index stops at the first missing transaction, and follows the executed set', async () => {
  const raft = logOf(50);
  raft.commit();
  const ledger = await openLedger(raft);
  await ledger.caughtUpTo(logIndex(50));

  const answers: number[] = [];
  for (const last of [1, 10, 10, 49, 50]) {
    answers.push(await ledger.indexOfApplied(GtidSet.parse(`${serverA}:1-${last}`)));
  }
  // A server that was rebuilt has less than before.
  answers.push(await ledger.indexOfApplied(GtidSet.parse(`${serverA}:1-2`)));

  expect(answers).toEqual([1, 10, 10, 49, 50, 2]);
  await ledger.close();
});

test('a repeated lookup of the applied index reads only the entries applied since', async () => {
  const raft = logOf(200);
  raft.commit();
  const ledger = await openLedger(raft);
  await ledger.caughtUpTo(logIndex(200));
  await ledger.indexOfApplied(GtidSet.parse(`${serverA}:1-100`));
  raft.readCount = 0;

  await ledger.indexOfApplied(GtidSet.parse(`${serverA}:1-100`));

  // The read begins after the last result, and not at the start of the log.
  expect(raft.readCount).toBeLessThanOrEqual(100);
  await ledger.close();
});

test('a ledger that stops rejects all waiting calls', async () => {
  const raft = logOf(1);
  const ledger = await openLedger(raft);
  const waiting = ledger.caughtUpTo(logIndex(1));
  const refused = expect(waiting).rejects.toMatchObject({ code: 'MYSQL_LEDGER_STOPPED' });

  await ledger.close();

  await refused;
  await expect(ledger.caughtUpTo(logIndex(1))).rejects.toMatchObject({
    code: 'MYSQL_LEDGER_STOPPED',
  });
  expect(raft.listenerCount).toBe(0);
});

test('a malformed entry stops the ledger and is reported', async () => {
  const raft = new ArrayRaft();
  raft.append(1, Uint8Array.of(99));
  const failures: unknown[] = [];
  const ledger = await openLedger(raft, { onFailure: (error) => failures.push(error) });

  raft.commit();

  await expect(ledger.caughtUpTo(logIndex(1))).rejects.toMatchObject({
    code: 'MYSQL_LEDGER_STOPPED',
  });
  expect(failures).toMatchObject([{ code: 'MYSQL_ENTRY_PAYLOAD_MALFORMED' }]);
  await ledger.close();
});

/** Three transactions in the log, none committed, and a ledger that pauses for 10 ms. */
async function pacedLedger(): Promise<{
  readonly raft: ArrayRaft;
  readonly ledger: TransactionLedger;
  readonly clock: FakeClock;
  readonly advances: number[];
}> {
  const raft = new ArrayRaft();
  for (const number of [1, 2, 3, 4]) raft.append(1, payloadOf(gtidOf(number)));
  const clock = new FakeClock();
  const ledger = await openLedger(raft, { pace: { clock, pauseMs: 10 } });
  const advances: number[] = [];
  ledger.onAdvance((index) => advances.push(index));
  return { raft, ledger, clock, advances };
}

test('an isolated commit is read at once, and the following ones in a batch', async () => {
  const { raft, ledger, clock, advances } = await pacedLedger();

  raft.commit(1);
  await settle();
  const atOnce = [...advances];
  raft.commit(2);
  raft.commit(3);
  await settle();
  clock.advance(9);
  await settle();
  const inThePause = [...advances];
  clock.advance(1);
  await settle();
  const afterIt = [...advances];
  clock.advance(10);
  raft.commit(4);
  await settle();

  expect([atOnce, inThePause, afterIt]).toEqual([[1], [1], [1, 3]]);
  expect(advances).toEqual([1, 3, 4]);
  await ledger.close();
});

test('caughtUpTo does not wait for a pause, not even one that begins meanwhile', async () => {
  const { raft, ledger, advances } = await pacedLedger();
  raft.commit(1);
  await settle();
  raft.commit(2);

  await ledger.caughtUpTo(logIndex(2));
  const fourth = ledger.caughtUpTo(logIndex(4));
  raft.commit(3);
  await settle();
  const meanwhile = [...advances];
  raft.commit(4);
  await fourth;

  expect(meanwhile).toEqual([1, 2, 3]);
  expect(ledger.ledgerIndex).toBe(4);
  await ledger.close();
});

test('a ledger that is closed in a pause reads nothing more', async () => {
  const { raft, ledger, clock, advances } = await pacedLedger();
  raft.commit(1);
  await settle();
  raft.commit(2);

  await ledger.close();
  clock.advance(100);
  await settle();

  expect(advances).toEqual([1]);
});

test('a ledger knows the purged GTIDs wherever the log is compacted, also after a restart', async () => {
  const reach = mustReach({ kept: 10, purged: 10 });
  await fc.assert(
    fc.property(steps, fc.nat(), async (plan, draw) => {
      const { entries, transactions } = buildLog(plan);
      const raft = new ArrayRaft(entries);
      raft.commit();
      const ledger = await openLedger(raft);
      await ledger.caughtUpTo(logIndex(entries.length));
      const wanted = logIndex(draw % (entries.length + 1));

      const upTo = await ledger.purge(wanted);
      raft.change({ firstIndex: logIndex(upTo + 1) });
      const restarted = await openLedger(raft, { snapshots: [encodeCheckpoint(ledger.record)] });

      const purged = new GtidSet();
      for (const { gtid } of transactions.filter(({ finalIndex }) => finalIndex <= wanted))
        purged.add(gtid);
      const next = transactions.find(({ finalIndex }) => finalIndex > wanted);
      if (next !== undefined) reach('kept');
      if (!purged.isEmpty) reach('purged');
      for (const one of [ledger, restarted]) {
        expect(one.purged.toString()).toBe(purged.toString());
        if (next !== undefined) expect(await one.firstIndexToSend(purged)).toBe(next.firstIndex);
        if (!purged.isEmpty) expect(await one.indexOfApplied(new GtidSet())).toBe(0);
        await one.close();
      }
    }),
    { numRuns: 50 },
  );
});

test('a ledger continues from an installed snapshot, with the same log hash as the other nodes', async () => {
  const [whole, seeded] = [logOf(30), logOf(30)];
  const donor = await openLedger(whole);
  whole.commit(20);
  await donor.caughtUpTo(logIndex(20));
  seeded.change({ lastIndex: logIndex(3), commitIndex: logIndex(3) });
  const ledger = await openLedger(seeded, { snapshots: [encodeCheckpoint(donor.record)] });

  seeded.change({ firstIndex: logIndex(21), lastIndex: logIndex(30), commitIndex: logIndex(30) });
  whole.commit();
  await Promise.all([ledger, donor].map((one) => one.caughtUpTo(logIndex(30))));

  expect(ledger.logHash).toBe(donor.logHash);
  expect(ledger.purged.toString()).toBe(`${serverA}:1-20`);
});
