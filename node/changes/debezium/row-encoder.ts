import { doubleText } from '../../../mysql-bridge/formats/rows/numbers.ts';
import { notDecodable } from '../errors.ts';
import type { StreamedColumn, StreamedTable, StreamedType } from '../event-format.ts';
import { type ColumnEncoding, encodingOf } from './column-encodings.ts';
import {
  type ConnectSchema,
  envelopeSchema,
  optional,
  required,
  struct,
} from './connect-schema.ts';

/** A row and its key, each as a JSON object. */
export interface DebeziumRow {
  readonly value: string;
  /** Null if the table has no primary key. */
  readonly key: string | null;
}

interface EncodedColumn extends StreamedColumn, ColumnEncoding {
  /** The text before its value in a JSON object. */
  readonly label: string;
}

/** The values that Debezium sends for a zero date in a NOT NULL column. */
const epochs: Partial<Record<StreamedType, string>> = {
  date: '0',
  datetime: '0',
  timestamp: '"1970-01-01T00:00:00Z"',
};

/** Converts the rows of one table from the default format, which loses nothing of a value. */
export class RowEncoder {
  readonly valueSchema: ConnectSchema;
  readonly keySchema: ConnectSchema;
  readonly #table: string;
  readonly #columns: readonly EncodedColumn[];
  readonly #keyPositions: readonly number[];
  readonly #warn: (warning: string) => void;
  #hasWarned = false;

  constructor(table: StreamedTable, hasSchema: boolean, warn: (warning: string) => void) {
    this.#table = `${table.schema}.${table.name}`;
    this.#warn = warn;
    this.#columns = table.columns.map((column) => ({
      ...column,
      ...encodingOf(column, hasSchema),
      label: `${JSON.stringify(column.name)}:`,
    }));
    this.#keyPositions = table.key.map((key) =>
      table.columns.findIndex(({ name }) => name === key),
    );
    const fields = this.#columns.map(({ name, schema, isNullable }) =>
      isNullable ? optional(name, schema) : required(name, schema),
    );
    const keyFields = this.#keyPositions.flatMap((at) => fields[at] ?? []);
    this.valueSchema = envelopeSchema(`binraft.${this.#table}`, fields);
    this.keySchema = struct(`binraft.${this.#table}.Key`, keyFields);
  }

  /** `image` is a row in the default format. Throws CHANGES_NOT_DECODABLE. */
  encode(image: string): DebeziumRow {
    const row: Readonly<Record<string, string | number | null>> = JSON.parse(image);
    const members = this.#columns.map(
      (column) => column.label + this.#valueJson(column, row[column.name] ?? null),
    );
    const key = this.#keyPositions.map((at) => members[at]);
    return { value: `{${members.join(',')}}`, key: key.length === 0 ? null : `{${key.join(',')}}` };
  }

  #valueJson(column: EncodedColumn, value: string | number | null): string {
    if (value === null) return 'null';
    const text = typeof value === 'number' ? doubleText(value) : value;
    return column.encode(text) ?? this.#substitute(column, text);
  }

  #substitute({ name, type, isNullable }: EncodedColumn, text: string): string {
    const column = `${this.#table}.${name}`;
    const epoch = epochs[type];
    if (epoch === undefined)
      throw notDecodable(
        `${column} holds an invalid ${type}, which only the default format can show`,
      );
    if (!this.#hasWarned) {
      this.#warn(
        `${column} holds ${text}, which is not in the calendar. Such dates are sent as null, or as 1970-01-01 in a NOT NULL column`,
      );
    }
    this.#hasWarned = true;
    return isNullable ? 'null' : epoch;
  }
}
