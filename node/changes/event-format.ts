import type { JsonBytes } from '../../base/json-bytes.ts';
import type { SchemaChange } from './decode/statements.ts';

// The interface through which the decoder and the initial copy write events. `envelope.ts` has the
// default format, and `debezium/` has the other one.

export interface EventFormat {
  /** Prepares what all events of a table have in common. */
  forTable(table: StreamedTable): TableEvents;
  /** Returns false if the format has no event for this statement. Throws a ChangesError. */
  writeStatement(out: JsonBytes, change: SchemaChange, position: ChangePosition): boolean;
  /** Marks the event that was written last as the end of a transaction, or of the initial copy. */
  appendCursor(out: JsonBytes, cursor: string): void;
}

export type TableEvents = (op: RowOp, origin: EventOrigin) => RowEventWriter;

export interface RowEventWriter {
  /** Writes the next row, which has this number, or a group of rows. Returns how many it wrote. */
  write(out: JsonBytes, row: number, images: Images): number;
}

export type RowOp = 'c' | 'u' | 'd' | 'r';

/** Where and when the events of a transaction happened. */
export interface EventOrigin {
  /** Null in the initial copy. */
  readonly gtid: string | null;
  readonly timeMs: number;
}

export interface ChangePosition extends EventOrigin {
  /** The number of the change within its transaction. */
  readonly row: number;
}

/** The rows that are to be written. An update has two images for each row, the old one first. */
export interface Images {
  readonly hasMore: boolean;
  /** Writes the next image as a JSON object, with the values of the default format. */
  write(out: JsonBytes): void;
}

/** The log and the initial copy must describe a table in the same way. */
export interface StreamedTable {
  readonly schema: string;
  readonly name: string;
  readonly columns: readonly StreamedColumn[];
  /** The columns of the primary key, in the order of the key. */
  readonly key: readonly string[];
}

export interface StreamedColumn {
  readonly name: string;
  readonly type: StreamedType;
  readonly isNullable: boolean;
  readonly isUnsigned: boolean;
  /** The digits of a DECIMAL, or the bits of a BIT. */
  readonly precision: number;
  /** The digits after the point, or after the second. */
  readonly scale: number;
}

/** MySQL's names. `text`, `blob` and `geometry` also stand for the similar types not listed. */
export const streamedTypes = [
  'tinyint',
  'smallint',
  'mediumint',
  'int',
  'bigint',
  'decimal',
  'float',
  'double',
  'bit',
  'year',
  'date',
  'time',
  'datetime',
  'timestamp',
  'text',
  'blob',
  'json',
  'vector',
  'point',
  'geometry',
] as const;

export type StreamedType = (typeof streamedTypes)[number];
