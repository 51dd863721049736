import { concatBytes, utf8 } from '../../../base/bytes.ts';
import { encodeEntryPayload } from '../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { decodeEvent, encodeEvent } from '../../../mysql-bridge/formats/binlog/event-codec.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import type { Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { transactionEvents } from '../../mysql-bridge/replication/source/dump-fixtures.ts';

/** A statement that committed at that second. */
export function statementPayload(gtid: Gtid, second: number, text: string): Uint8Array {
  const [first = new Uint8Array(0)] = transactionEvents(gtid);
  const { header, body } = decodeEvent(first);
  if (body.kind !== 'gtid') throw new Error('a transaction begins with its GTID');
  const events = concatBytes([
    encodeEvent({
      header,
      body: { ...body, immediateCommitTimestamp: BigInt(second) * 1_000_000n },
    }),
    encodeEvent({
      header: { ...header, type: EventType.query },
      body: {
        kind: 'query',
        threadId: 1,
        executionSeconds: 0,
        errorCode: 0,
        statusVariables: new Uint8Array(0),
        schema: utf8('shop'),
        statement: utf8(text),
      },
    }),
  ]);
  const transactionBytes = BigInt(events.length);
  return encodeEntryPayload({ gtid, fragment: 0, isFinal: true, transactionBytes, events });
}
