import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeEntryPayload } from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decodeEvent } from '../../../../mysql-bridge/formats/binlog/event-codec.ts';
import { PayloadReader } from '../../../../mysql-bridge/formats/binlog/payload-reader.ts';
import {
  changesOnlyRows,
  decisionGtid,
  decisionIn,
  parseDecision,
} from '../../../../mysql-bridge/replication/replay/decisions/decision.ts';
import {
  decisionOfEvents,
  decisionPayload,
} from '../../../../mysql-bridge/replication/replay/decisions/decision-events.ts';
import '../../../support/property-seed.ts';

const gtid = '3e11fa47-71ca-11e1-9e33-c80aa9429562:23';

test('statements that change rows are split at their own semicolons only', () => {
  const decision = parseDecision(gtid.toUpperCase(), "DELETE FROM a.`b;`;;insert a.b SET c = ';';");

  expect(decision).toEqual({ gtid, statements: ['DELETE FROM a.`b;`', "insert a.b SET c = ';'"] });
  expect(changesOnlyRows(decision)).toBe(true);
});

test('a table or a string that looks like a random function is accepted', () => {
  const sql = "INSERT INTO a.user (uuid, b) VALUES ('RAND()', '@@x 😀')";

  expect(parseDecision(gtid, `${sql};`).statements).toEqual([sql]);
});

test('a stored program stays one statement', () => {
  const sql = 'CREATE PROCEDURE a.p() BEGIN DELETE FROM b; DELETE FROM c; END';

  const decision = parseDecision(gtid, `${sql};`);

  expect(decision.statements).toEqual([sql]);
  expect(changesOnlyRows(decision)).toBe(false);
});

test.each([
  [`${gtid}-25`, null, 'is not the GTID of one transaction'],
  [gtid, ' -- nothing', 'is empty'],
  [gtid, "DELETE FROM a.b WHERE c = '", 'ends inside quotes'],
  [gtid, 'USE a; DELETE FROM b', 'leave out USE'],
  [gtid, 'DELETE FROM a.b; COMMIT', 'leave out USE'],
  [gtid, 'DROP TABLE a.b; DROP TABLE a.c', 'one DDL'],
  [gtid, 'SET GLOBAL read_only = OFF', 'one DDL'],
  [gtid, 'DELETE FROM a.b; INSERT INTO a.b VALUES (uuid())', 'another value from UUID()'],
  [gtid, 'DELETE FROM a.b ORDER BY RAND() LIMIT 1', 'another value from RAND()'],
  [gtid, 'UPDATE a.b SET c = @@server_id', 'another value from a system variable'],
  [gtid, 'DELETE FROM a.b;'.repeat(5000), 'longer than 64 KiB'],
])('a bad decision is refused (%#)', (text, sql, message) => {
  expect(() => parseDecision(text, sql)).toThrow(message);
});

test('any decision round-trips through its log entry, whose events state their true lengths', async () => {
  const text = fc.tuple(fc.string({ unit: 'grapheme' }), fc.nat(9000));
  const writer = { gtid: decisionGtid(1n), serverId: 7, serverVersion: 80_402, wallMs: 1e12 };
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 3 }), (texts) => {
      const decision = { gtid, statements: texts.map(([one, times]) => `*/${one.repeat(times)}`) };

      const payload = decodeEntryPayload(decisionPayload(decision, writer));

      const [first, last] = Array.from(new PayloadReader().read(payload), ({ bytes }) =>
        decodeEvent(bytes),
      );
      expect(decisionOfEvents(payload.events)).toEqual(decision);
      expect(first?.body).toMatchObject({ transactionLength: payload.transactionBytes });
      expect(last?.header.logPos).toBe(4 + payload.events.length);
    }),
  );
});

test('other statements are not decisions', () => {
  expect(decisionIn('FLUSH OPTIMIZER_COSTS')).toBeNull();
  expect(decisionIn('FLUSH OPTIMIZER_COSTS /* binraft decision e30 */')).toBeNull();
});
