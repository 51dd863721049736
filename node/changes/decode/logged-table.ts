import { textReaderOf } from '../../../mysql-bridge/formats/charsets/character-sets.ts';
import { BinlogType, type MappedColumn } from '../../../mysql-bridge/formats/rows/column-types.ts';
import type { TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';
import { notDecodable } from '../errors.ts';
import type { StreamedTable, StreamedType } from '../event-format.ts';

/** The character set of a string says whether it holds text. */
const stringTypes: readonly number[] = [
  BinlogType.string,
  BinlogType.varchar,
  BinlogType.blob,
  BinlogType.enum,
  BinlogType.set,
];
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
      type: streamedTypeOf(column),
    })),
    key: key.map((column) => column.name ?? ''),
  };
}

/** Throws CHANGES_NOT_DECODABLE. */
export function streamedTypeOf({ type, isPoint, collation }: MappedColumn): StreamedType {
  if (isPoint) return 'point';
  if (stringTypes.includes(type)) return textReaderOf(collation) === null ? 'blob' : 'text';
  const known = types.get(type);
  if (known !== undefined) return known;
  throw notDecodable(`this version of binraft does not know the column type ${type}`);
}
