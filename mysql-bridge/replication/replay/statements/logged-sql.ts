import { ByteReader, ByteWriter } from '../../../../base/bytes.ts';
import { buildEvent } from '../../../formats/binlog/checksum.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../../formats/binlog/event-header.ts';
import {
  readQueryStatus,
  StatusCode,
  statusValue,
  withStatusValue,
} from '../../../formats/binlog/query-status.ts';
import {
  type QueryEvent,
  readQueryEvent,
  writeQueryEvent,
} from '../../../formats/binlog/statement-events.ts';
import { characterSetOf } from '../../../formats/charsets/character-sets.ts';

/** The text of a QUERY event, and the settings that decide how an applier reads it. */
export interface LoggedSql {
  /** One character for each byte, because a statement can mix character sets. */
  readonly text: string;
  /** The session's default schema. */
  readonly schema: string;
  readonly sqlMode: bigint;
  readonly clientCollation: number;
  readonly connectionCollation: number;
  readonly copiesTemporaryTable: boolean;
}

export const SqlMode = {
  ansiQuotes: 1n << 2n,
  ansi: 1n << 18n,
  noBackslashEscapes: 1n << 20n,
} as const;

/** The statement has opened a temporary table. */
export const threadSpecificFlag = 0x4;
/** utf8mb4_0900_ai_ci */
export const utf8Collation = 255;

/** Throws `BytesError`. */
export function readLoggedSql(event: Uint8Array): LoggedSql {
  const query = queryOf(event);
  const charsets = new ByteReader(charsetsOf(query));
  return {
    text: Buffer.from(query.statement).toString('latin1'),
    schema: Buffer.from(query.schema).toString(),
    sqlMode: readQueryStatus(query.statusVariables).sqlMode,
    clientCollation: charsets.u16(),
    connectionCollation: charsets.u16(),
    // A procedure keeps the flag for its later statements, but those list the schemas they change.
    copiesTemporaryTable:
      (decodeEventHeader(event).flags & threadSpecificFlag) !== 0 &&
      statusValue(query.statusVariables, StatusCode.schemas) === null,
  };
}

/** A copy of the event that holds this statement. Throws `BytesError`. */
export function withLoggedSql(event: Uint8Array, statement: LoggedSql): Uint8Array {
  const query = queryOf(event);
  const serverCollation = charsetsOf(query).subarray(4);
  const charsets = new ByteWriter()
    .u16(statement.clientCollation)
    .u16(statement.connectionCollation)
    .bytes(serverCollation);
  const sqlMode = new ByteWriter().u64(statement.sqlMode);
  const withMode = withStatusValue(query.statusVariables, StatusCode.sqlMode, sqlMode.finish());
  const body = new ByteWriter();
  writeQueryEvent(body, {
    ...query,
    statusVariables: withStatusValue(withMode, StatusCode.charsets, charsets.finish()),
    statement: Buffer.from(statement.text, 'latin1'),
  });
  return buildEvent(decodeEventHeader(event), body.finish());
}

export function hasMode({ sqlMode }: Pick<LoggedSql, 'sqlMode'>, mode: bigint): boolean {
  return (sqlMode & mode) !== 0n;
}

/** Makes the applier read names as UTF-8, and leave the bytes of strings unconverted. */
export function declaredAsUtf8(statement: LoggedSql): LoggedSql {
  if (!/[\x80-\xff]/.test(statement.text)) return statement;
  const inUtf8 = (collation: number): number =>
    characterSetOf(collation) === 'utf8mb4' ? collation : utf8Collation;
  return {
    ...statement,
    clientCollation: inUtf8(statement.clientCollation),
    connectionCollation: inUtf8(statement.connectionCollation),
  };
}

function queryOf(event: Uint8Array): QueryEvent {
  return readQueryEvent(new ByteReader(event.subarray(eventHeaderBytes, -eventChecksumBytes)));
}

function charsetsOf({ statusVariables }: QueryEvent): Uint8Array {
  return statusValue(statusVariables, StatusCode.charsets) ?? new Uint8Array();
}
