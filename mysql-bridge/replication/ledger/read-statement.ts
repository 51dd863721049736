import { ByteReader, fromLatin1 } from '../../../base/bytes.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { readQueryStatus } from '../../formats/binlog/query-status.ts';
import type { ReplicatedStatement } from '../../formats/binlog/statement-events.ts';
import {
  type QueryEvent,
  queryHeadBytesMax,
  readQueryEvent,
  skipQueryHead,
} from '../../formats/binlog/statement-events.ts';

/** A statement follows the GTID event, or the BEGIN after that in `CREATE TABLE … SELECT`. */
const eventsMax = 3;
const transactionControl = /^(?:BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b/;
/** In this character set, `[` and some other bytes of ASCII are Swedish letters. */
const swe7Collations: readonly number[] = [10, 82];
const decoder = new TextDecoder();

export interface StatementEvent {
  /** Null if the event may be cut before its text. */
  readonly query: QueryEvent | null;
  /** The event continues in the next fragment. */
  readonly isCut: boolean;
}

/** The statement that replicas execute for this entry; null if it has only rows, or no events. */
export function readStatement(entry: Pick<Entry, 'kind' | 'payload'>): ReplicatedStatement | null {
  if (entry.kind !== EntryKind.data) return null;
  const { fragment, events } = decodeEntryPayload(entry.payload);
  const found = fragment > 0 ? null : findStatementEvent(events);
  if (found === null) return null;
  const { query, isCut } = found;
  if (query === null) return { schema: '', text: '', hasUndecoded: false, isCut };
  return { ...textOf(query), isCut };
}

/** Searches the first events of a transaction. Returns null if it has only rows. */
export function findStatementEvent(events: Uint8Array): StatementEvent | null {
  let at = 0;
  for (let count = 0; count < eventsMax && at + eventHeaderBytes <= events.length; count += 1) {
    const { type, eventSize } = decodeEventHeader(events, at);
    const bodyAt = at + eventHeaderBytes;
    at += eventSize;
    if (type !== EventType.query) continue;
    const body = events.subarray(bodyAt, at - eventChecksumBytes);
    const isCut = at > events.length;
    if (isCut && body.length < queryHeadBytesMax) return { query: null, isCut };
    const reader = new ByteReader(body);
    skipQueryHead(reader);
    const firstWord = fromLatin1(reader.bytes(Math.min(reader.left, 10)));
    if (!transactionControl.test(firstWord))
      return { query: readQueryEvent(new ByteReader(body)), isCut };
  }
  return null;
}

function textOf(query: QueryEvent): Omit<ReplicatedStatement, 'isCut'> {
  const { schema, statement, statusVariables } = query;
  const { clientCollation } = readQueryStatus(statusVariables);
  const hasUndecoded =
    swe7Collations.includes(clientCollation) ||
    (statement.some((byte) => byte > 0x7f) && !isUtf8Collation(clientCollation));
  const bytes = hasUndecoded
    ? Uint8Array.from(statement, (byte) => (byte > 0x7f ? 0x20 : byte))
    : statement;
  return { schema: decoder.decode(schema), text: decoder.decode(bytes), hasUndecoded };
}

function isUtf8Collation(id: number): boolean {
  return [33, 45, 46, 76, 83].includes(id) || (id >= 192 && id <= 247) || (id >= 255 && id <= 323);
}
