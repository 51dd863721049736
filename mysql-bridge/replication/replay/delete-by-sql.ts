import { EventType } from '../../formats/binlog/event-types.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import { BinlogType } from '../../formats/rows/column-types.ts';
import { RowsFlag, type RowValues } from '../../formats/rows/rows-event.ts';
import { rowLiteral } from '../../formats/rows/sql-literal.ts';
import type { FedTable, RowsHead } from './fed-table.ts';

// Where an applier cannot find a row of a keyless table, a DELETE statement can. An update becomes
// that statement and a row event that inserts the new row, so no value is stored by way of text.

export const noRowDeleted: number = ErrorNumber.subqueryHasSeveralRows;
/** Fails with that error unless the statement before it has deleted one row. */
export const oneRowDeletedSql = 'DO (SELECT 1 UNION ALL SELECT 2 FROM DUAL WHERE ROW_COUNT() <> 1)';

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

/** An update can become a delete and an insert, unless the applier has to run its cascade. */
export function maySplitUpdate({ flags, table }: RowsHead): boolean {
  return !table.isParent || (flags & RowsFlag.noForeignKeyChecks) !== 0;
}

/** Unlike a row event, a statement fires triggers, whose rows the log already has. */
export function mayDeleteBySql(head: RowsHead): boolean {
  const { type, table } = head;
  if (table.definition?.key.length !== 0 || table.hasDeleteTrigger) return false;
  return type === EventType.deleteRows || (type === EventType.updateRows && maySplitUpdate(head));
}

/** An applier searches by the first index that it can use, and finds nothing by a SPATIAL one. */
export function isSearchedBySpatialIndex({ definition }: FedTable): boolean {
  if (definition?.key.length !== 0) return false;
  const first = definition.indexes.find(
    ({ kind, isVisible, expression }) => isVisible && kind !== 'FULLTEXT' && expression === null,
  );
  return first?.kind === 'SPATIAL';
}

/** Deletes one row with exactly these bytes, in a session whose time zone is UTC. */
export function deleteSql({ definition, columns }: FedTable, values: RowValues): string {
  const conditions = columns.flatMap((column, at) => {
    const defined = definition?.columns[at];
    if (defined === undefined || defined.generated?.isStored === false) return [];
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
  return `DELETE FROM ${definition?.name} WHERE ${conditions.join(' AND ') || 'TRUE'} LIMIT 1`;
}
