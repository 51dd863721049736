import { BinlogType, type MappedColumn } from '../../formats/rows/column-types.ts';
import type { EventRows, RowValues } from '../../formats/rows/rows-event.ts';
import { rowLiteral } from '../../formats/rows/sql-literal.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import { type AppliedTable, isUnique } from './applied-table.ts';
import type { FedTable } from './fed-table.ts';
import type { FunctionalIndex } from './settings/index-lookups.ts';

/** Rows for which the log alone cannot show that the applier stores what the source stored. */
export interface RowGuess {
  readonly table: TableName;
  /**
   * `trouble`: the applier has refused the rows, or no settings give their logged values.
   * `inference`: nothing speaks against the result. `index`: only index entries are uncertain.
   */
  readonly cause: 'trouble' | 'inference' | 'index';
  /** Only another server can tell whether it is right. The log decides all other guesses. */
  readonly isUnproven?: boolean;
  /** SQL conditions that find the rows by an index; null stands for the whole table. */
  readonly conditions: readonly string[] | null;
  /** The functional indexes that depend on the time zone, and the zone that the rows got. */
  readonly entries?: { readonly indexes: readonly FunctionalIndex[]; readonly zone: string };
}

/** Beyond this length of their conditions, rows are compared together with their whole table. */
export const conditionBytesMax: number = 4 * 1024 * 1024;
/** The length of InnoDB's longest key. */
const valueBytesMax = 3072;

/** Collects the conditions for some rows of one event. */
export class GuessedRows {
  readonly #table: FedTable;
  #columns: readonly number[] | null = null;
  #conditions: Set<string> | null = new Set();
  #bytes = 0;

  constructor(table: FedTable) {
    this.#table = table;
  }

  get conditions(): readonly string[] | null {
    return this.#conditions && [...this.#conditions];
  }

  /** Adds all images of these rows. */
  addRows(rows: EventRows, first: number, end: number): void {
    for (let row = first; row < end && this.#conditions !== null; row += 1)
      for (let image = 0; image < rows.imagesPerRow; image += 1) this.add(rows.values(row, image));
  }

  add(values: RowValues): void {
    if (this.#conditions === null) return;
    this.#columns ??= locatingColumns(this.#table.definition);
    const condition = conditionOf(this.#table, this.#columns, values);
    if (this.#conditions.has(condition)) return;
    this.#bytes += condition.length;
    if (condition === '' || this.#bytes > conditionBytesMax) this.#conditions = null;
    else this.#conditions.add(condition);
  }
}

/** The key, or else the columns of another index. Other rows may share their values. */
export function locatingColumns(definition: AppliedTable | null): readonly number[] {
  if (definition === null || definition.key.length > 0) return definition?.key ?? [];
  const index = definition.indexes.find(
    (one) =>
      (one.kind === '' || isUnique(one)) &&
      one.isVisible &&
      one.expression === null &&
      one.columns.every((at) => definition.columns[at]?.generated?.isStored !== false),
  );
  return index?.columns ?? [];
}

/** Holds in any time zone. It leaves out what SQL cannot compare exactly, so it may be empty. */
export function conditionOf(
  table: FedTable,
  positions: readonly number[],
  values: RowValues,
): string {
  const parts = positions.flatMap((at) => {
    const [column, defined] = [table.columns[at], table.definition?.columns[at]];
    const value = values[at] ?? null;
    if (column === undefined || defined === undefined) return [];
    if (value === null) return [`${defined.name} IS NULL`];
    const isComparable = !/^(?:json|set|vector|geom|multi|point|line|poly)/.test(defined.type);
    if (!isComparable || value.length > valueBytesMax) return [];
    return [`${defined.name} = ${literalOf(column, defined.type, value)}`];
  });
  return parts.join(' AND ');
}

function literalOf(column: MappedColumn, type: string, value: Buffer): string {
  // The log leaves out the zeros with which a BINARY value is padded.
  if (type.startsWith('binary'))
    return rowLiteral(column, Buffer.concat([value], column.precision));
  const literal = rowLiteral(column, value);
  const isInstant = column.type === BinlogType.timestamp && !literal.startsWith("'0000");
  return isInstant ? `${literal.slice(0, -1)}+00:00'` : literal;
}
