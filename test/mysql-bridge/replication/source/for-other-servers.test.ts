import { expect, test } from 'vitest';
import { concatBytes, fromUtf8, utf8 } from '../../../../base/bytes.ts';
import type { EntryPayload } from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decodeEvent, encodeEvent } from '../../../../mysql-bridge/formats/binlog/event-codec.ts';
import { EventType } from '../../../../mysql-bridge/formats/binlog/event-types.ts';
import { forOtherServers } from '../../../../mysql-bridge/replication/source/for-other-servers.ts';
import { gtidOf } from '../ledger/log-arbitrary.ts';
import { transactionEvents } from './dump-fixtures.ts';

test.each([
  [
    "GRANT SELECT, INSERT ON *.* TO 'app'@'%' AS 'binraft'@'127.0.0.1' WITH ROLE NONE",
    "GRANT SELECT, INSERT ON *.* TO 'app'@'%'",
  ],
  [
    "GRANT SELECT ON *.* TO 'u'@'%' WITH GRANT OPTION AS 'binraft'@'localhost' WITH ROLE NONE",
    "GRANT SELECT ON *.* TO 'u'@'%' WITH GRANT OPTION",
  ],
  [
    "REVOKE SELECT ON `mysql`.* FROM 'app'@'%'",
    "REVOKE IF EXISTS SELECT ON `mysql`.* FROM 'app'@'%'",
  ],
  [
    '/* mine */ revoke\nselect on shop.* from u',
    '/* mine */ revoke IF EXISTS select on shop.* from u',
  ],
])('%s is sent to other servers without what they lack', (statement, expected) => {
  const adapted = forOtherServers(payloadOf(statement), 'binraft');

  expect(statementOf(adapted)).toBe(expected);
  const [gtid] = eventsOf(adapted);
  expect(gtid?.body).toMatchObject({ transactionLength: BigInt(adapted.events.length) });
  expect(adapted.transactionBytes).toBe(BigInt(adapted.events.length));
});

test.each([
  "GRANT SELECT ON *.* TO 'u'@'%' AS 'admin'@'%' WITH ROLE NONE",
  "GRANT SELECT ON shop.* TO 'u'@'%'",
  'REVOKE IF EXISTS SELECT ON shop.* FROM u',
  "CREATE TABLE shop.revoke (id INT) COMMENT 'REVOKE AS \\'binraft\\'@\\'x\\' WITH ROLE '",
])('%s is sent as it is', (statement) => {
  const payload = payloadOf(statement);
  expect(forOtherServers(payload, 'binraft')).toBe(payload);
});

test('rows, fragments, and a REVOKE of a server that does not know IF EXISTS are sent as they are', () => {
  const rows = payloadFrom(transactionEvents(gtidOf(1)));
  const revoke = payloadOf('REVOKE SELECT ON shop.* FROM u', 80_026);
  const fragment = { ...payloadOf('REVOKE SELECT ON shop.* FROM u'), isFinal: false };
  for (const payload of [rows, revoke, fragment]) {
    expect(forOtherServers(payload, 'binraft')).toBe(payload);
  }
});

function payloadOf(statement: string, version = 90_704): EntryPayload {
  const [first = new Uint8Array(0)] = transactionEvents(gtidOf(1));
  const gtid = decodeEvent(first);
  if (gtid.body.kind !== 'gtid') throw new Error('a transaction begins with its GTID');
  const body = { ...gtid.body, immediateServerVersion: version };
  const query = encodeEvent({
    header: { ...gtid.header, type: EventType.query },
    body: {
      kind: 'query',
      threadId: 1,
      executionSeconds: 0,
      errorCode: 0,
      statusVariables: new Uint8Array(3),
      schema: utf8('shop'),
      statement: utf8(statement),
    },
  });
  return payloadFrom([encodeEvent({ ...gtid, body }), query]);
}

function payloadFrom(parts: readonly Uint8Array[]): EntryPayload {
  const events = concatBytes(parts);
  const transactionBytes = BigInt(events.length);
  return { gtid: gtidOf(1), fragment: 0, isFinal: true, transactionBytes, events };
}

function eventsOf({ events }: EntryPayload): ReturnType<typeof decodeEvent>[] {
  const size = new DataView(events.buffer, events.byteOffset).getUint32(9, true);
  return [decodeEvent(events.subarray(0, size)), decodeEvent(events.subarray(size))];
}

function statementOf(payload: EntryPayload): string {
  const body = eventsOf(payload)[1]?.body;
  return body?.kind === 'query' ? fromUtf8(body.statement) : '';
}
