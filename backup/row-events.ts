import { ByteReader, BytesError, fromUtf8 } from '../base/bytes.ts';
import { EventType } from '../mysql-bridge/formats/binlog/event-types.ts';

// Reads from row events which table they change and how many rows. Values are skipped, not decoded.
// The layouts are those of Table_map_event and Rows_event in MySQL's source documentation. Pure.

export type RowOperation = 'insert' | 'update' | 'delete';

export interface MappedTable {
  readonly id: number;
  readonly schema: string;
  readonly name: string;
  /** Null if a column has a type that is not known here. */
  readonly columns: readonly StoredColumn[] | null;
}

/** A value takes `bytes`, or it follows a length that takes `bytes`. */
interface StoredColumn {
  readonly bytes: number;
  readonly isLength: boolean;
  readonly isJson: boolean;
}

export const rowOperations: ReadonlyMap<number, RowOperation> = new Map([
  [EventType.writeRows, 'insert'],
  [EventType.updateRows, 'update'],
  [EventType.partialUpdateRows, 'update'],
  [EventType.deleteRows, 'delete'],
] as const);

const ColumnType = {
  tiny: 1,
  short: 2,
  long: 3,
  float: 4,
  double: 5,
  longLong: 8,
  int24: 9,
  date: 10,
  year: 13,
  varchar: 15,
  bit: 16,
  timestamp: 17,
  datetime: 18,
  time: 19,
  vector: 242,
  json: 245,
  decimal: 246,
  enum: 247,
  set: 248,
  blob: 252,
  string: 254,
  geometry: 255,
} as const;

const fixedBytes: ReadonlyMap<number, number> = new Map([
  [ColumnType.tiny, 1],
  [ColumnType.short, 2],
  [ColumnType.long, 4],
  [ColumnType.longLong, 8],
  [ColumnType.int24, 3],
  [ColumnType.date, 3],
  [ColumnType.year, 1],
]);
/** Bytes without the fraction of a second. */
const temporalBytes: ReadonlyMap<number, number> = new Map([
  [ColumnType.timestamp, 4],
  [ColumnType.datetime, 5],
  [ColumnType.time, 3],
]);

/** `body` is a table map event without its header. */
export function readTableMap(body: Uint8Array): MappedTable {
  const reader = new ByteReader(body);
  const id = reader.u48();
  reader.u16();
  const [schema = '', name = ''] = [0, 1].map(() => {
    const text = fromUtf8(reader.lengthEncodedBytes());
    reader.u8();
    return text;
  });
  const types = reader.lengthEncodedBytes();
  const metadata = new ByteReader(reader.lengthEncodedBytes());
  const columns: StoredColumn[] = [];
  for (const type of types) {
    const column = storedColumn(type, metadata);
    if (column === null) return { id, schema, name, columns: null };
    columns.push(column);
  }
  return { id, schema, name, columns };
}

function storedColumn(type: number, metadata: ByteReader): StoredColumn | null {
  const fixed = (bytes: number): StoredColumn => ({ bytes, isLength: false, isJson: false });
  const counted = (bytes: number): StoredColumn => ({
    bytes,
    isLength: true,
    isJson: type === ColumnType.json,
  });
  const width = fixedBytes.get(type);
  if (width !== undefined) return fixed(width);
  const temporal = temporalBytes.get(type);
  if (temporal !== undefined) return fixed(temporal + Math.ceil(metadata.u8() / 2));
  switch (type) {
    case ColumnType.float:
    case ColumnType.double:
      return fixed(metadata.u8());
    case ColumnType.varchar:
      return counted(metadata.u16() > 255 ? 2 : 1);
    case ColumnType.bit:
      return fixed(Math.ceil(metadata.u8() / 8) + metadata.u8());
    case ColumnType.decimal: {
      const [precision, scale] = [metadata.u8(), metadata.u8()];
      return fixed(decimalBytes(precision - scale) + decimalBytes(scale));
    }
    case ColumnType.string: {
      const [realType, length] = [metadata.u8(), metadata.u8()];
      if (realType === ColumnType.enum || realType === ColumnType.set) return fixed(length);
      // The high bits of a length above 255 are kept in the type.
      return counted(realType === ColumnType.string ? 1 : 2);
    }
    case ColumnType.vector:
    case ColumnType.json:
    case ColumnType.blob:
    case ColumnType.geometry:
      return counted(metadata.u8());
    default:
      return null;
  }
}

/** Nine digits take four bytes, and two of the remaining digits take one. */
function decimalBytes(digits: number): number {
  return 4 * Math.floor(digits / 9) + Math.ceil((digits % 9) / 2);
}

export function tableIdOf(body: Uint8Array): number {
  return new ByteReader(body).u48();
}

/** The rows in a row event without its header and checksum; null if they cannot be counted. */
export function countRows(type: number, body: Uint8Array, table: MappedTable): number | null {
  const { columns } = table;
  if (columns === null) return null;
  try {
    const reader = new ByteReader(body, 8);
    reader.bytes(reader.u16() - 2);
    reader.lengthEncodedInteger();
    const first = flagged(reader, columns);
    const second = rowOperations.get(type) === 'update' ? flagged(reader, columns) : null;
    let rows = 0;
    do {
      const start = reader.offset;
      skipImage(reader, first);
      if (type === EventType.partialUpdateRows && reader.lengthEncodedInteger() === 1n)
        reader.bytes(Math.ceil(columns.filter(({ isJson }) => isJson).length / 8));
      if (second !== null) skipImage(reader, second);
      if (reader.offset === start) return null;
      rows += 1;
    } while (reader.left > 0);
    return rows;
  } catch (thrown) {
    if (thrown instanceof BytesError) return null;
    throw thrown;
  }
}

/** Reads a bitmap with one bit for each column, and returns the columns whose bit is `bit`. */
function flagged(
  reader: ByteReader,
  columns: readonly StoredColumn[],
  bit = 1,
): readonly StoredColumn[] {
  const bitmap = reader.bytes(Math.ceil(columns.length / 8));
  return columns.filter((_, at) => (((bitmap[at >> 3] ?? 0) >> (at & 7)) & 1) === bit);
}

function skipImage(reader: ByteReader, present: readonly StoredColumn[]): void {
  const notNull = flagged(reader, present, 0);
  for (const { bytes, isLength } of notNull) {
    const value = reader.bytes(bytes);
    if (isLength) reader.bytes(value.reduceRight((length, byte) => length * 256 + byte, 0));
  }
}
