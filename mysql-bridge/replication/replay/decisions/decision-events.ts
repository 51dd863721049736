import { ByteWriter, concatBytes, fromUtf8, utf8 } from '../../../../base/bytes.ts';
import { encodeEntryPayload } from '../../../formats/binlog/entry-payload.ts';
import { decodeEvent, encodeEvent } from '../../../formats/binlog/event-codec.ts';
import { decodeEventHeader, type EventHeader } from '../../../formats/binlog/event-header.ts';
import { EventType } from '../../../formats/binlog/event-types.ts';
import type { Gtid } from '../../../formats/binlog/gtid.ts';
import type { GtidEvent } from '../../../formats/binlog/gtid-event.ts';
import { StatusCode } from '../../../formats/binlog/query-status.ts';
import { firstBinlogOffset } from '../../../formats/protocol/commands.ts';
import { gtidEventForSql, mayHaveStatements, utf8Charsets, zoneValue } from '../built-events.ts';
import { changesOnlyRows, decisionIn, decisionStatement, type ReplayDecision } from './decision.ts';

/** The default `sql_mode` of MySQL 8.0 to 9.7. */
const defaultSqlMode = 0x45a0_0020n;

/** The events that an applier gets in place of a transaction. `logged` is its first fragment. */
export function replacementEvents(
  logged: Uint8Array,
  decision: ReplayDecision,
): readonly Uint8Array[] {
  const header = decodeEventHeader(logged);
  const gtidEvent = gtidEventForSql(logged.subarray(0, header.eventSize));
  const { statements } = decision;
  const all = changesOnlyRows(decision) ? ['BEGIN', ...statements, 'COMMIT'] : statements;
  return [gtidEvent, ...all.map((sql) => statementEvent(header, sql))];
}

/** Who writes a decision into the log while there is no primary to commit it. */
export interface DecisionWriter {
  readonly gtid: Gtid;
  readonly serverId: number;
  readonly serverVersion: number;
  readonly wallMs: number;
}

/** The log entry that a primary would have written for this decision. */
export function decisionPayload(decision: ReplayDecision, writer: DecisionWriter): Uint8Array {
  const { gtid, serverId, serverVersion, wallMs } = writer;
  const timestamp = Math.floor(wallMs / 1000);
  const header = { timestamp, serverId, type: EventType.gtid, eventSize: 0, flags: 0 };
  let [first, events]: [Uint8Array, Uint8Array] = [new Uint8Array(), new Uint8Array()];
  // The events state their own lengths, in a number whose size depends on its value.
  for (let pass = 0; pass < 4; pass += 1) {
    const body: GtidEvent = {
      kind: 'gtid',
      gtid,
      flags: mayHaveStatements,
      lastCommitted: 0n,
      sequenceNumber: 1n,
      immediateCommitTimestamp: BigInt(Math.floor(wallMs)) * 1000n,
      originalCommitTimestamp: null,
      transactionLength: BigInt(events.length),
      immediateServerVersion: serverVersion,
      originalServerVersion: null,
      commitGroupTicket: null,
      unknown: new Uint8Array(),
    };
    first = encodeEvent({ header: { ...header, logPos: firstBinlogOffset + first.length }, body });
    const last = { ...header, logPos: firstBinlogOffset + events.length };
    events = concatBytes([first, statementEvent(last, decisionStatement(decision))]);
  }
  const transactionBytes = BigInt(events.length);
  return encodeEntryPayload({ gtid, fragment: 0, isFinal: true, transactionBytes, events });
}

/** The decision in the events of a transaction under `decisionUuid`; null if there is none. */
export function decisionOfEvents(events: Uint8Array): ReplayDecision | null {
  const second = events.subarray(decodeEventHeader(events).eventSize);
  if (decodeEventHeader(second).eventSize !== second.length) return null;
  const { body } = decodeEvent(second);
  return body.kind === 'query' ? decisionIn(fromUtf8(body.statement)) : null;
}

/** Its settings are the same on every node: MySQL's defaults, UTF-8 and UTC. */
function statementEvent(header: EventHeader, sql: string): Uint8Array {
  const settings = new ByteWriter();
  settings.u8(StatusCode.flags).u32(0);
  settings.u8(StatusCode.sqlMode).u64(defaultSqlMode);
  settings.u8(StatusCode.charsets).bytes(utf8Charsets);
  settings.u8(StatusCode.timeZone).bytes(zoneValue('+00:00'));
  settings.u8(StatusCode.explicitDefaults).u8(1);
  settings.u8(StatusCode.utf8mb4Collation).bytes(utf8Charsets.subarray(0, 2));
  return encodeEvent({
    header: { ...header, type: EventType.query },
    body: {
      kind: 'query',
      threadId: 0,
      executionSeconds: 0,
      errorCode: 0,
      statusVariables: settings.finish(),
      schema: new Uint8Array(),
      statement: utf8(sql),
    },
  });
}
