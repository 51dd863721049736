import * as fc from 'fast-check';
import { assert, expect, test } from 'vitest';
import { concatBytes } from '../../../../base/bytes.ts';
import { isChecksumRight } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import { decodeEvent, encodeEvent } from '../../../../mysql-bridge/formats/binlog/event-codec.ts';
import { decodeEventHeader } from '../../../../mysql-bridge/formats/binlog/event-header.ts';
import { withinApplierWindow } from '../../../../mysql-bridge/replication/source/applier-window.ts';
import { serverA } from '../ledger/log-arbitrary.ts';
import { transactionEvents } from './dump-fixtures.ts';

const gtid = { serverUuid: serverA, tag: '', number: 7n };

function gtidEventOf(event: Uint8Array) {
  const { header, body } = decodeEvent(event);
  assert(body.kind === 'gtid');
  return { header, body };
}

function payloadWith(lastCommitted: bigint, sequenceNumber: bigint) {
  const [first = new Uint8Array(), ...rest] = transactionEvents(gtid);
  const { header, body } = gtidEventOf(first);
  const events = concatBytes([
    encodeEvent({ header, body: { ...body, lastCommitted, sequenceNumber } }),
    ...rest,
  ]);
  return { gtid, fragment: 0, isFinal: true, transactionBytes: BigInt(events.length), events };
}

function split({ events }: { events: Uint8Array }) {
  const { eventSize } = decodeEventHeader(events);
  const first = Uint8Array.from(events.subarray(0, eventSize));
  return { first, body: gtidEventOf(first).body, rest: [...events.subarray(eventSize)] };
}

test('a transaction waits for enough earlier ones to free an applier, and nothing else changes', async () => {
  const clocks = fc
    .bigInt({ min: 1n, max: 500n })
    .chain((sequence) =>
      fc.tuple(fc.bigInt({ min: 0n, max: sequence - 1n }), fc.constant(sequence)),
    );
  await fc.assert(
    fc.property(clocks, fc.integer({ min: 1, max: 40 }), ([lastCommitted, sequence], appliers) => {
      const logged = payloadWith(lastCommitted, sequence);
      const before = split(logged);

      const sent = split(withinApplierWindow(logged, appliers));

      expect(sent.body.lastCommitted).toBeGreaterThanOrEqual(lastCommitted);
      expect(sent.body.lastCommitted).toBeLessThan(sequence);
      expect(sequence - sent.body.lastCommitted).toBeLessThanOrEqual(appliers);
      expect(isChecksumRight(sent.first)).toBe(true);
      expect({ ...sent.body, lastCommitted }).toEqual(before.body);
      expect(sent.rest).toEqual(before.rest);
      expect(split(logged)).toEqual(before);
    }),
    { seed: 1 },
  );
});

test('the window moves in steps of half the appliers', () => {
  const awaited = [16n, 17n, 24n, 25n].map(
    (sequence) => split(withinApplierWindow(payloadWith(0n, sequence), 16)).body.lastCommitted,
  );

  expect(awaited).toEqual([0n, 8n, 8n, 16n]);
});

test('a later fragment passes as it is, whatever its bytes look like', () => {
  const later = { ...payloadWith(0n, 100n), fragment: 1 };

  expect(withinApplierWindow(later, 16)).toBe(later);
});
