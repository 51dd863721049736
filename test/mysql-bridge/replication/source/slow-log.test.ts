import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { concatBytes } from '../../../../base/bytes.ts';
import { FragmentWriter } from '../../../../mysql-bridge/formats/binlog/fragment-writer.ts';
import { GtidSet } from '../../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { waitFor } from '../../../support/wait-for.ts';
import { gtidOf, serverB } from '../ledger/log-arbitrary.ts';
import { eventPayload, ledgerOf, startDump, transactionEvents } from './dump-fixtures.ts';

/** A large transaction stands between two small ones, and each entry takes a second to read. */
async function slowDump(large: string, abortAtMs = -1) {
  const raft = new ArrayRaft();
  const gtid = gtidOf(2);
  const events = concatBytes(transactionEvents(gtid, 40_000));
  const writer = new FragmentWriter({
    gtid,
    transactionBytes: events.length,
    fragmentBytesMax: 1000,
  });
  raft.append(1, eventPayload(gtidOf(1)));
  writer.write(events, ({ encoded }) => raft.append(1, encoded));
  if (large !== 'abandoned') raft.append(1, writer.finish().encoded);
  raft.append(2, eventPayload(gtidOf(1, serverB)));
  raft.commit();
  const ledger = await ledgerOf(raft);
  await ledger.caughtUpTo(raft.status.commitIndex);
  const clock = new FakeClock();
  const seen = { reads: 0, silentMs: 0, silentMsMax: 0 };
  const read = raft.read.bind(raft);
  raft.read = async (range) => {
    await nextTurn();
    seen.reads += 1;
    seen.silentMs += 1000;
    seen.silentMsMax = Math.max(seen.silentMsMax, seen.silentMs);
    clock.advance(1000);
    if (seen.reads * 1000 === abortAtMs) dump.abort.abort();
    return await read({ ...range, bytesMax: 1 });
  };
  const dump = startDump({
    raft,
    ledger,
    clock,
    executed: GtidSet.of(...({ next: [gtidOf(1)], skipped: [gtid] }[large] ?? [])),
    request: {
      heartbeatPeriodNs: 2_000_000_000n,
      position: large === 'sought' ? { index: logIndex(2), offset: 4 } : null,
    },
    write() {
      seen.silentMs = 0;
      return Promise.resolve();
    },
  });
  return { ...dump, seen };
}

test.each([
  ['sent', 3],
  ['next', 2],
  ['sought', 2],
  ['skipped', 2],
  ['abandoned', 2],
])('a dump is never silent for long while a large transaction is %s', async (large, count) => {
  const { reader, seen, abort } = await slowDump(large);

  await waitFor(() => expect(reader.transactions).toHaveLength(count));

  expect(seen.silentMsMax).toBeLessThanOrEqual(4000);
  abort.abort();
});

test.each(['sent', 'abandoned'])(
  'a dump whose client has left stops reading a transaction that is %s',
  async (large) => {
    const { end, seen } = await slowDump(large, 10_000);

    await expect(end).rejects.toThrow('aborted');

    expect(seen.reads).toBe(10);
  },
);
