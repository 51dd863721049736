import { ByteReader, BytesError } from '../../base/bytes.ts';
import { EventType } from '../../mysql-bridge/formats/binlog/event-types.ts';
import { BinlogType, type MappedColumn } from '../../mysql-bridge/formats/rows/column-types.ts';
import { isBitSet } from '../../mysql-bridge/formats/rows/rows-event.ts';
import { mappedName, parseTableMap } from '../../mysql-bridge/formats/rows/table-map.ts';

// Counts the rows of row events, for listings of a backup. Unlike `EventRows`, it also accepts
// rows that lack columns and partial updates of JSON, because it skips the values.

export type RowOperation = 'insert' | 'update' | 'delete';

export interface MappedTable {
  readonly schema: string;
  readonly name: string;
  /** Null if a column has an unknown type. */
  readonly columns: readonly MappedColumn[] | null;
}

export const rowOperations: ReadonlyMap<number, RowOperation> = new Map([
  [EventType.writeRows, 'insert'],
  [EventType.updateRows, 'update'],
  [EventType.partialUpdateRows, 'update'],
  [EventType.deleteRows, 'delete'],
] as const);

/** `body` is a table map event without its header and checksum. */
export function mappedTableOf(body: Buffer): MappedTable {
  try {
    return parseTableMap(body);
  } catch (thrown) {
    if (!(thrown instanceof BytesError)) throw thrown;
    return { ...mappedName(body), columns: null };
  }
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
        reader.bytes(Math.ceil(columns.filter((one) => one.type === BinlogType.json).length / 8));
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

/** Reads a bitmap with one bit for each column, and returns those whose bit equals `isSet`. */
function flagged(
  reader: ByteReader,
  columns: readonly MappedColumn[],
  isSet = true,
): readonly MappedColumn[] {
  const bitmap = reader.bytes(Math.ceil(columns.length / 8));
  return columns.filter((_, at) => isBitSet(bitmap, 0, at) === isSet);
}

function skipImage(reader: ByteReader, present: readonly MappedColumn[]): void {
  const notNull = flagged(reader, present, false);
  for (const { valueBytes, lengthBytes } of notNull) {
    const length = reader.bytes(lengthBytes).reduceRight((sum, byte) => sum * 256 + byte, 0);
    reader.bytes(valueBytes + length);
  }
}
