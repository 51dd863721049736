import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes } from '../../../../base/bytes.ts';
import { buildEvent, isChecksumRight } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import {
  type EntryPayload,
  encodeEntryPayload,
} from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decodeEventHeader } from '../../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../../mysql-bridge/formats/binlog/gtid.ts';
import { PayloadReader } from '../../../../mysql-bridge/formats/binlog/payload-reader.ts';
import { BinlogDumpFlag } from '../../../../mysql-bridge/formats/protocol/commands.ts';
import {
  EventPlacer,
  type Placement,
} from '../../../../mysql-bridge/replication/source/event-placer.ts';
import {
  indexOfFile,
  type LogFilePosition,
  startOfLog,
} from '../../../../mysql-bridge/replication/source/log-file-position.ts';
import { logIndex } from '../../../../raft/core/types.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { buildLog, gtidOf, steps } from '../ledger/log-arbitrary.ts';
import {
  type DumpReader,
  eventPayload,
  ledgerOf,
  startDump,
  transactionEvents,
} from './dump-fixtures.ts';

const flags = BinlogDumpFlag.nonBlock;
const firstFile = { index: logIndex(1), offset: 4 };

/** Places a transaction that is cut into fragments at these offsets, and returns its events. */
function placed(cuts: readonly number[], placement: Placement): Uint8Array[] {
  const gtid = gtidOf(1);
  const whole = concatBytes(transactionEvents(gtid, 10));
  const ends = [...new Set(cuts.map((cut) => 1 + (cut % whole.length))).add(whole.length)];
  const reader = new PayloadReader();
  const placer = new EventPlacer(placement, whole.length);
  const events: Uint8Array[][] = [];
  for (const [fragment, end] of ends.sort((left, right) => left - right).entries()) {
    const payload = {
      gtid,
      fragment,
      isFinal: end === whole.length,
      transactionBytes: BigInt(whole.length),
      events: whole.subarray(ends[fragment - 1] ?? 0, end),
    };
    for (const slice of reader.read(payload)) {
      if (slice.isFirst) events.push([]);
      events.at(-1)?.push(placer.place(slice) ?? new Uint8Array());
    }
  }
  return events.map((slices) => concatBytes(slices));
}

test('an event gets its position and checksum, wherever the log entries divide it', async () => {
  const bytes = concatBytes(transactionEvents(gtidOf(1), 10)).length;
  const placement = { offset: 9000, end: 9000 + bytes, from: 0, wraps: false };
  let logPos = placement.offset;
  const expected = transactionEvents(gtidOf(1), 10).map((event) => {
    logPos += event.length;
    return buildEvent({ ...decodeEventHeader(event), logPos }, event.subarray(19, -4));
  });

  await fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 200, size: 'max' }), (cuts) => {
      expect(placed(cuts, placement)).toEqual(expected);
    }),
  );
});

test('beyond 4 GiB, an event has no position for mysqlbinlog rather than that of an earlier event', () => {
  const bytes = concatBytes(transactionEvents(gtidOf(1), 10)).length;
  const end = 2 ** 32 + 20;

  const events = placed([], { offset: end - bytes, end, from: 0, wraps: false });

  expect(events.slice(1).map((event) => decodeEventHeader(event).logPos)).toEqual([end - 31, 0]);
  expect(events.every(isChecksumRight)).toBe(true);
});

/** Every third transaction is sent with a shorter row event than it has in the log. */
function adapt(payload: EntryPayload): EntryPayload {
  if (payload.fragment > 0 || !payload.isFinal || payload.gtid.number % 3n !== 0n) return payload;
  const events = concatBytes(transactionEvents(payload.gtid).with(1, rowEventOf(payload.gtid, 7)));
  return { ...payload, events, transactionBytes: BigInt(events.length) };
}

/** A row event of another size, with the position that the primary gave the original one. */
function rowEventOf(gtid: Gtid, bytes: number): Uint8Array {
  const [, row = new Uint8Array()] = transactionEvents(gtid);
  return buildEvent(decodeEventHeader(row), new Uint8Array(bytes));
}

/** Each event of a transaction, with the position at which a client would resume after it. */
function positionsIn({ events }: DumpReader): (LogFilePosition & { readonly type: number })[] {
  let index = logIndex(1);
  return events.flatMap(({ header: { type, logPos }, body }) => {
    if (body.kind === 'rotate') index = indexOfFile(body.next.file) ?? index;
    const isControl = type === EventType.rotate || type === EventType.formatDescription;
    return isControl ? [] : [{ index, offset: logPos, type }];
  });
}

test.each([null, 'binraft.000000000001'])(
  'mysqlbinlog gets the true end of each event, and can start at any (its only file: %s)',
  async (onlyFile) => {
    await fc.assert(
      fc.property(steps, fc.nat(), async (plan, at) => {
        const raft = new ArrayRaft(buildLog(plan, eventPayload).entries);
        raft.commit();
        await using stack = new AsyncDisposableStack();
        const ledger = stack.adopt(await ledgerOf(raft), (opened) => opened.close());
        const dumpFrom = async (position: LogFilePosition) => {
          const request = { flags, position, isMysqlbinlog: true };
          const [clock, timeline] = [new FakeClock(), { onlyFile }];
          const { reader, end } = startDump({ raft, ledger, clock, request, timeline, adapt });
          return { reader, kind: (await end).kind };
        };
        const { reader } = await dumpFrom(firstFile);

        let offset = 0;
        for (const { header } of reader.events) {
          offset = header.type === EventType.rotate ? 4 : offset + header.eventSize;
          if (header.type !== EventType.rotate) expect(header.logPos).toBe(offset);
        }
        const all = positionsIn(reader);
        const start = all[at % all.length];
        if (start === undefined) return;
        const rest = await dumpFrom(start);
        expect(rest.kind).toBe('end-of-log');
        const later = all.slice((at % all.length) + 1);
        // The first transaction of a dump stays in the file that was asked for.
        const sameFile = later.filter(({ index }) => index === start.index);
        expect(positionsIn(rest.reader).slice(0, sameFile.length)).toEqual(sameFile);
        expect(positionsIn(rest.reader)).toHaveLength(later.length);
        const beside = await dumpFrom({ ...start, offset: start.offset + 1 });
        expect(beside).toMatchObject({ kind: 'refused', reader: { events: [] } });
      }),
      { numRuns: 100 },
    );
  },
);

test.each([7, 900])(
  'a client without GTIDs resumes exactly after a transaction whose row event has %i bytes instead of the 300 that the primary wrote',
  async (rowBytes) => {
    const raft = new ArrayRaft();
    for (const gtid of [1, 2, 3, 4].map((number) => gtidOf(number))) {
      const row = rowEventOf(gtid, gtid.number === 2n ? rowBytes : 300);
      const events = concatBytes(transactionEvents(gtid).with(1, row));
      const transactionBytes = BigInt(events.length);
      raft.append(
        1,
        encodeEntryPayload({ gtid, fragment: 0, isFinal: true, transactionBytes, events }),
      );
    }
    raft.commit();
    await using stack = new AsyncDisposableStack();
    const ledger = stack.adopt(await ledgerOf(raft), (opened) => opened.close());
    const dumpFrom = async (position: LogFilePosition): Promise<DumpReader> => {
      const request = { flags, position };
      const { reader, end } = startDump({ raft, ledger, clock: new FakeClock(), request, adapt });
      expect(await end).toMatchObject({ kind: 'end-of-log' });
      return reader;
    };

    const commits = positionsIn(await dumpFrom(startOfLog)).filter(
      ({ type }) => type === EventType.xid,
    );

    const left = [];
    for (const commit of commits) left.push((await dumpFrom(commit)).transactions.length);
    expect(left).toEqual([3, 2, 1, 0]);
  },
);

test('a file whose beginning is compacted is refused, because its positions would name other events', async () => {
  const raft = new ArrayRaft();
  for (let number = 1; number <= 10; number += 1) raft.append(1, eventPayload(gtidOf(number)));
  raft.commit();
  await using stack = new AsyncDisposableStack();
  const ledger = stack.adopt(await ledgerOf(raft), (opened) => opened.close());
  await ledger.caughtUpTo(logIndex(10));
  raft.change({ firstIndex: logIndex(5) });
  const request = { flags, position: firstFile, isMysqlbinlog: true };

  const { end } = startDump({ raft, ledger, clock: new FakeClock(), request });

  expect(await end).toMatchObject({
    err: { number: 1236, message: expect.stringContaining('binraft.000000000005') },
  });
});
