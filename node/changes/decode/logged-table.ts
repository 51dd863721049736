import { textReaderOf } from '../../../mysql-bridge/formats/charsets/character-sets.ts';
import { BinlogType, type MappedColumn } from '../../../mysql-bridge/formats/rows/column-types.ts';
import type { TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';
import type { StreamedTable, StreamedType } from '../event-format.ts';

/** The other types are strings, whose character set says whether they hold text. */
const types: ReadonlyMap<number, StreamedType> = new Map([
  [BinlogType.tiny, 'tinyint'],
  [BinlogType.short, 'smallint'],
  [BinlogType.int24, 'mediumint'],
  [BinlogType.long, 'int'],
  [BinlogType.longLong, 'bigint'],
  [BinlogType.decimal, 'decimal'],
  [BinlogType.float, 'float'],
  [BinlogType.double, 'double'],
  [BinlogType.bit, 'bit'],
  [BinlogType.year, 'year'],
  [BinlogType.date, 'date'],
  [BinlogType.time, 'time'],
  [BinlogType.datetime, 'datetime'],
  [BinlogType.timestamp, 'timestamp'],
  [BinlogType.json, 'json'],
  [BinlogType.vector, 'vector'],
  [BinlogType.geometry, 'geometry'],
]);

/** Describes a table by its table map, which must have the full metadata. */
export function loggedTable({ schema, name, columns, key }: TableMap): StreamedTable {
  return {
    schema,
    name,
    columns: columns.map((column) => ({
      ...column,
      name: column.name ?? '',
      type: typeOf(column),
    })),
    key: key.map((column) => column.name ?? ''),
  };
}

function typeOf({ type, isPoint, collation }: MappedColumn): StreamedType {
  if (isPoint) return 'point';
  return types.get(type) ?? (textReaderOf(collation) === null ? 'blob' : 'text');
}
