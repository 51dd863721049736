import { currentRowFormat, type RowFormat, rowTextSql } from '../../formats/sql/row-text.ts';
import { type Column, hashSql, type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { readColumns, type SqlAsk } from './table-shape.ts';

/** Two tables hold the same rows if their checksums have the same `text`. */
export interface TableChecksum {
  readonly rows: number;
  readonly text: string;
}

/**
 * The checksum of all rows of a table, over any connection that uses utf8mb4. It needs only the
 * SELECT privilege, and depends neither on the order of the rows nor on the session's time zone or
 * `sql_mode`.
 *
 * To compare two servers whose tables may have different columns, pass both calls the same
 * `columns`, from `readColumns`. Throws UnknownTypeError for a column that cannot be hashed.
 */
export async function checksumTable(
  ask: SqlAsk,
  table: TableName,
  {
    columns,
    format = currentRowFormat,
  }: { readonly columns?: readonly Column[]; readonly format?: RowFormat } = {},
): Promise<TableChecksum> {
  const { schema, name } = table;
  const hashed = columns ?? (await readColumns(ask, table));
  const rowSql = rowTextSql(hashed, { table: tableSql(table), format });
  const plan = { schema, name, rowSql, index: null, keyColumns: [] };
  const [row] = await ask(hashSql(plan, { after: null, upTo: null }));
  return checksumOf(row);
}

/** Reads the answer to `hashSql`. */
export function checksumOf(row: SqlRow | undefined): TableChecksum {
  const count = textOf(row, 'row_count');
  return { rows: Number(count), text: `${count} ${textOf(row, 'row_hash')}` };
}
