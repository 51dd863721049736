import { decodeEventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { StatusCode, statusValue } from '../../formats/binlog/query-status.ts';
import { queryHeadBytesMax } from '../../formats/binlog/statement-events.ts';
import { mappedName } from '../../formats/rows/table-map.ts';
import { bodyOf, eventAt, queryOf, typeOf } from '../replay/built-events.ts';
import { readLoggedSql, threadSpecificFlag } from '../replay/statements/logged-sql.ts';
import { readPrintedTable } from '../replay/statements/printed-table.ts';
import type { PrintedContext } from './printed-definition.ts';
import { type ReviewedStatement, readSql } from './reviewed-statement.ts';

// Finds the event that the review is about, in the first payload of a transaction. Pure.

export interface Opening {
  /** The offset of the event in the payload's events. */
  readonly at: number;
  readonly event: Buffer;
}

export interface StatementOpening extends Opening, PrintedContext {
  readonly kind: 'statement';
  readonly statement: ReviewedStatement;
  /** The event continues in the next payload, so the statement is only its beginning. */
  readonly isCut: boolean;
}

const begin = Buffer.from('BEGIN');
const createTable = Buffer.from('CREATE TABLE ');

/** Null for rows whose BEGIN names a time zone. */
export function readOpening(
  payload: Uint8Array,
): StatementOpening | (Opening & { readonly kind: 'without-zone' }) | null {
  const events = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  const first = queryAfter(events, { at: 0, event: eventAt(events, 0) });
  if (first === null) return null;
  const { statement, statusVariables } = queryOf(first.event);
  if (!begin.equals(statement)) return statementOpening(events, first);
  const second = queryAfter(events, first);
  if (second && createTable.equals(queryOf(second.event).statement.subarray(0, createTable.length)))
    return statementOpening(events, second);
  const hasZone = statusValue(statusVariables, StatusCode.timeZone) !== null;
  return hasZone ? null : { kind: 'without-zone', ...first };
}

function eventAfter(events: Buffer, before: Opening): Opening | null {
  const at = before.at + before.event.length;
  return at + eventHeaderBytes <= events.length ? { at, event: eventAt(events, at) } : null;
}

/** The next event if it is a QUERY, after those that carry the values of its variables. */
function queryAfter(events: Buffer, before: Opening): Opening | null {
  const next = eventAfter(events, before);
  if (next === null) return null;
  const type = typeOf(next.event) ?? 0;
  if (contextTypes.includes(type)) return queryAfter(events, next);
  const isReadable = !isCut(next.event) || next.event.length > queryHeadBytesMax;
  return type === EventType.query && isReadable ? next : null;
}

const contextTypes: readonly number[] = [EventType.intvar, EventType.rand, EventType.userVar];

function isCut(event: Buffer): boolean {
  return event.length < decodeEventHeader(event).eventSize;
}

function statementOpening(events: Buffer, opening: Opening): StatementOpening {
  const { event } = opening;
  const { threadId, statusVariables } = queryOf(event);
  const sql = readLoggedSql(event);
  const next = eventAfter(events, opening)?.event;
  const isMap = next !== undefined && typeOf(next) === EventType.tableMap && !isCut(next);
  const [mapped, created] = isMap ? [mappedName(bodyOf(next)), readPrintedTable(sql)] : [];
  return {
    ...opening,
    kind: 'statement',
    statement: { ...readSql(sql), connectionId: threadId, status: statusVariables },
    isCut: isCut(event),
    isMapped: isMap && mapped?.schema === created?.schema && mapped?.name === created?.name,
    usesTemporaryTable: (decodeEventHeader(event).flags & threadSpecificFlag) !== 0,
  };
}
