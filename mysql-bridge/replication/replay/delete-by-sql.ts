import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { BinlogType } from '../../formats/rows/column-types.ts';
import type { RowValues } from '../../formats/rows/rows-event.ts';
import { rowLiteral } from '../../formats/rows/sql-literal.ts';
import { searchIndexes } from './applied-table.ts';
import type { FedTable } from './fed-table.ts';
import { conditionOf } from './row-guess.ts';

// Where an applier cannot find a row of a keyless table, a DELETE statement can. An update becomes
// that statement and a row event that inserts the new row, so no value is stored by way of text.

export const noRowDeleted: number = ErrorNumber.subqueryHasSeveralRows;

const comparedAsNumbers: readonly number[] = [
  BinlogType.tiny,
  BinlogType.short,
  BinlogType.int24,
  BinlogType.long,
  BinlogType.longLong,
  BinlogType.float,
  BinlogType.double,
  BinlogType.decimal,
  BinlogType.year,
  BinlogType.enum,
  BinlogType.bit,
];

/** Unlike a row event, a statement fires triggers, whose rows the log already has. */
export function mayDeleteBySql({ triggerEvents }: FedTable): boolean {
  return !triggerEvents.includes('DELETE');
}

/** An applier searches by the first index that it can use, and finds nothing by a SPATIAL one. */
export function isSearchedBySpatialIndex({ definition }: FedTable): boolean {
  return definition?.key.length === 0 && searchIndexes(definition)[0]?.kind === 'SPATIAL';
}

/** Deletes one row with exactly these bytes. All statements here need the time zone UTC. */
export function deleteSql(table: FedTable, values: RowValues): readonly string[] {
  const row = sameBytes(table, values, [...values.keys()]);
  return [`DELETE FROM ${table.definition?.name} WHERE ${row} LIMIT 1`, failIf('ROW_COUNT() <> 1')];
}

/**
 * Deletes a row unless a cascade has deleted it. `SET NULL` leaves no child with the old value, so
 * of the keyless rows that could be this one, it is the one with the fewest NULLs.
 */
export function deleteIfPresentSql(
  table: FedTable,
  values: RowValues,
  nulled: readonly number[],
): string {
  const { name, key = [], columns = [] } = table.definition ?? {};
  if (key.length > 0) {
    const conditions = [conditionOf(table, key, values), sameBytes(table, values, key)];
    return `DELETE FROM ${name} WHERE ${conditions.filter(Boolean).join(' AND ')}`;
  }
  const isNull = (at: number): string => `(${columns[at]?.name} IS NULL)`;
  const conditions = [...values.keys()].map((at) =>
    nulled.includes(at)
      ? `(${sameBytes(table, values, [at])} OR ${isNull(at)})`
      : sameBytes(table, values, [at]),
  );
  const order = nulled.length === 0 ? '' : `ORDER BY ${nulled.map(isNull).join(' + ')}`;
  return `DELETE FROM ${name} WHERE ${conditions.join(' AND ')} ${order} LIMIT 1`;
}

/** What a row event can search by, in a table that is searched by a SPATIAL index. */
export function plainColumnsOf(table: FedTable): readonly number[] {
  const spatial = spatialColumnsOf(table);
  const columns = table.definition?.columns ?? [];
  return [...columns.keys()].filter((at) => !spatial.includes(at) && !columns[at]?.generated);
}

/**
 * A row event without the spatial columns takes the first row that has its other values. If that is
 * another row than this one, this one takes its place. Where that would fire a trigger or compute a
 * column again, the statements fail instead.
 */
export function takeFirstPlaceSql(table: FedTable, values: RowValues): readonly string[] {
  const { name, columns = [] } = table.definition ?? {};
  const namesAt = (positions: readonly number[]): readonly string[] =>
    positions.flatMap((at) => columns[at]?.name ?? []);
  const plain = plainColumnsOf(table);
  const row = sameBytes(table, values, [...values.keys()]);
  const first = `(SELECT ${namesAt([...values.keys()])} FROM ${name} USE INDEX ()
    WHERE ${sameBytes(table, values, plain)} LIMIT 1) AS first`;
  const isMissingIn = (rows = ''): string => `NOT EXISTS (SELECT 1 FROM ${rows} WHERE ${row})`;
  const moved = spatialColumnsOf(table).filter((at) => !columns[at]?.generated);
  if (moved.length === 0 || table.triggerEvents.includes('UPDATE') || table.computed !== null)
    return [failIf(isMissingIn(first))];
  const assignments = [
    ...namesAt(moved).map((column) => `${column} = (SELECT ${column} FROM ${first})`),
    // This keeps ON UPDATE CURRENT_TIMESTAMP from changing them.
    ...namesAt(plain).map((column) => `${column} = ${column}`),
  ];
  return [failIf(isMissingIn(name)), `UPDATE ${name} SET ${assignments} WHERE ${row} LIMIT 1`];
}

function spatialColumnsOf({ definition }: FedTable): readonly number[] {
  const indexes = definition?.indexes.filter(({ kind }) => kind === 'SPATIAL') ?? [];
  return indexes.flatMap(({ columns }) => columns);
}

/** Fails with the error `noRowDeleted`. */
function failIf(condition: string): string {
  return `DO (SELECT 1 UNION ALL SELECT 2 FROM DUAL WHERE ${condition})`;
}

function sameBytes(
  { definition, columns }: FedTable,
  values: RowValues,
  positions: readonly number[],
): string {
  const conditions = columns.flatMap((column, at) => {
    const defined = definition?.columns[at];
    const isVirtual = defined?.generated?.isStored === false && !definition?.key.includes(at);
    if (defined === undefined || isVirtual || !positions.includes(at)) return [];
    const value = values[at] ?? null;
    if (value === null) return [`${defined.name} IS NULL`];
    if (comparedAsNumbers.includes(column.type))
      return [`${defined.name} = ${rowLiteral(column, value)}`];
    // A SET would be compared as a signed number.
    if (column.type === BinlogType.set)
      return [`CAST(${defined.name} AS UNSIGNED) = ${rowLiteral(column, value)}`];
    // The log leaves out the zeros with which a BINARY value is padded.
    const isPadded = defined.type.startsWith('binary');
    const stored = isPadded ? Buffer.concat([value], column.precision) : value;
    return [`CAST(${defined.name} AS BINARY) = ${rowLiteral(column, stored)}`];
  });
  return conditions.join(' AND ') || 'TRUE';
}
