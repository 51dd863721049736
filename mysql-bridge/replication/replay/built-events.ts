import { assert } from '../../../base/assert.ts';
import { ByteReader, ByteWriter, utf8 } from '../../../base/bytes.ts';
import { eventChecksum } from '../../formats/binlog/checksum.ts';
import { decodeEvent, encodeEvent } from '../../formats/binlog/event-codec.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { StatusCode, withStatusValue } from '../../formats/binlog/query-status.ts';
import { type QueryEvent, readQueryEvent } from '../../formats/binlog/statement-events.ts';
import { RowsFlag, rowsFlagsAt } from '../../formats/rows/rows-event.ts';
import type { RowSettings } from './settings/row-settings.ts';

// Builds the events that an applier gets in place of those of the log, or between them.

const at = { type: 4, size: 9, position: 13, rowsFlags: eventHeaderBytes + rowsFlagsAt } as const;
/** The length of a row event up to and including its table id and flags. */
export const rowsHeadBytes: number = at.rowsFlags + 2;

/** A flag of a GTID event. */
export const mayHaveStatements = 1;

const copiedBytesMax = 1024 * 1024;
const noChecksum = Buffer.alloc(eventChecksumBytes);
/** OPTION_NO_FOREIGN_KEY_CHECKS. */
const noForeignKeyChecks = 1 << 26;
/** `utf8mb4_0900_ai_ci` for the client, the connection and the server. */
export const utf8Charsets: Uint8Array = Uint8Array.of(255, 0, 255, 0, 255, 0);
/** One row of one NULL, in a table whose id no server reaches. */
const unmappedRow = Buffer.from('feffffffffff000002000101ff', 'hex');

export function eventAt(events: Buffer, start: number): Buffer {
  return events.subarray(start, start + events.readUInt32LE(start + at.size));
}

export function typeOf(event: Buffer | undefined): number | undefined {
  return event?.[at.type];
}

export function bodyOf(event: Buffer): Buffer {
  return event.subarray(eventHeaderBytes, -eventChecksumBytes);
}

export function queryOf(event: Buffer): QueryEvent {
  return readQueryEvent(new ByteReader(bodyOf(event)));
}

export function rowsFlagsOf(event: Buffer): number {
  return event.readUInt16LE(at.rowsFlags);
}

/** Where the source has logged what foreign keys did, an applier must not run them again. */
export function literalFlags(flags: number): number {
  return (flags & RowsFlag.hasCascadedRows) === 0 ? flags : flags | RowsFlag.noForeignKeyChecks;
}

/** A copy of the first bytes of a row event, with other flags. */
export function headWithFlags(event: Buffer, flags: number): Buffer {
  const head = Buffer.from(event.subarray(0, rowsHeadBytes));
  head.writeUInt16LE(flags, at.rowsFlags);
  return head;
}

export interface RowsChanges {
  readonly flags: number;
  readonly type?: number;
  /** An applier's error names it as `end_log_pos`. */
  readonly position?: number;
}

/** A row event with the header of `like`. */
export function rowsEvent(like: Buffer, body: readonly Buffer[], changes: RowsChanges): Buffer {
  const event = Buffer.concat([like.subarray(0, eventHeaderBytes), ...body, noChecksum]);
  writeHead(event, event.length, changes);
  event.writeUInt32LE(eventChecksum(event), event.length - eventChecksumBytes);
  return event;
}

/** An event that is too large to be copied. Its sender adds the checksum, which `size` includes. */
export interface LargeEvent {
  readonly size: number;
  readonly parts: readonly Buffer[];
}

/** As `rowsEvent`, for rows of any size. */
export function anyRowsEvent(
  like: Buffer,
  [head, ...rows]: readonly [Buffer, ...Buffer[]],
  changes: RowsChanges,
): Buffer | LargeEvent {
  const rowBytes = rows.reduce((sum, part) => sum + part.length, 0);
  if (rowBytes <= copiedBytesMax) return rowsEvent(like, [head, ...rows], changes);
  const start = Buffer.concat([like.subarray(0, eventHeaderBytes), head]);
  const size = start.length + rowBytes + eventChecksumBytes;
  writeHead(start, size, changes);
  return { size, parts: [start, ...rows] };
}

function writeHead(event: Buffer, size: number, { flags, type, position }: RowsChanges): void {
  event.writeUInt32LE(size, at.size);
  event.writeUInt16LE(flags, at.rowsFlags);
  if (type !== undefined) event.writeUInt8(type, at.type);
  if (position !== undefined) event.writeUInt32LE(position, at.position);
}

/**
 * Ends a statement without changing a row. An applier passes over rows without a table map, as it
 * does for a filtered table, but it heeds their flags.
 */
export function endOfStatement(like: Buffer): Buffer {
  const changes = { flags: RowsFlag.endOfStatement, type: EventType.writeRows };
  return rowsEvent(like, [unmappedRow], changes);
}

export function zoneValue(zone: string): Uint8Array {
  return new ByteWriter().lengthEncodedBytes(utf8(zone)).finish();
}

/** Changes the applier's settings. A channel that takes only rows still takes a savepoint. */
export function settingsEvent(begin: Buffer, { zone, sqlMode, locale }: RowSettings): Uint8Array {
  return queryEvent(begin, 'SAVEPOINT `binraft settings`', [
    [StatusCode.timeZone, zoneValue(zone)],
    [StatusCode.sqlMode, new ByteWriter().u64(sqlMode).finish()],
    [StatusCode.locale, new ByteWriter().u16(locale).finish()],
  ]);
}

/**
 * The GTID event for a transaction that gets statements. An applier refuses them unless this event
 * announces them. They may lock any row, so they also wait for all earlier transactions.
 */
export function gtidEventForSql(event: Uint8Array): Uint8Array {
  const { header, body } = decodeEvent(event);
  assert(body.kind === 'gtid', 'a transaction begins with its GTID');
  const changes = { flags: mayHaveStatements, lastCommitted: body.sequenceNumber - 1n };
  return encodeEvent({ header, body: { ...body, ...changes } });
}

/** A statement of our own, in UTC. `rowsFlags` says whether foreign keys apply to it. */
export function sqlEvent(begin: Buffer, sql: string, rowsFlags: number): Uint8Array {
  const flags = (rowsFlags & RowsFlag.noForeignKeyChecks) === 0 ? 0 : noForeignKeyChecks;
  return queryEvent(begin, sql, [
    [StatusCode.timeZone, zoneValue('+00:00')],
    [StatusCode.charsets, utf8Charsets],
    [StatusCode.flags, new ByteWriter().u32(flags).finish()],
  ]);
}

export function withZone(statement: Buffer, zone: string): Uint8Array {
  return queryEvent(statement, null, [[StatusCode.timeZone, zoneValue(zone)]]);
}

export function withInvoker(statement: Buffer, invoker: Uint8Array): Uint8Array {
  return queryEvent(statement, null, [[StatusCode.invoker, invoker]]);
}

/** A copy of a QUERY event with some other settings, and with other SQL unless that is null. */
function queryEvent(
  like: Buffer,
  sql: string | null,
  settings: readonly (readonly [code: number, value: Uint8Array])[],
): Uint8Array {
  const query = queryOf(like);
  const statusVariables = settings.reduce(
    (variables, [code, value]) => withStatusValue(variables, code, value),
    query.statusVariables,
  );
  const body = { ...query, statusVariables, statement: sql === null ? query.statement : utf8(sql) };
  return encodeEvent({ header: decodeEventHeader(like), body });
}
