import {
  type Column,
  type IndexPart,
  isTableSql,
  type TableName,
  type TableShape,
  type UniqueIndex,
} from '../../formats/sql/table-sql.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';

/** Runs one statement on any connection whose character set is utf8mb4. */
export type SqlAsk = (sql: string) => Promise<readonly SqlRow[]>;

/** The columns of a table, in order; empty when there is no such table. */
export async function readColumns(ask: SqlAsk, table: TableName): Promise<readonly Column[]> {
  const rows = await ask(`
    SELECT COLUMN_NAME AS name, LOWER(DATA_TYPE) AS type, CHARACTER_SET_NAME AS charset,
      COLLATION_NAME AS collation_name, IS_NULLABLE AS nullable,
      GENERATION_EXPRESSION <> '' AS is_generated
    FROM information_schema.COLUMNS WHERE ${isTableSql(table)} ORDER BY ORDINAL_POSITION`);
  return rows.map((row) => ({
    name: textOf(row, 'name'),
    type: textOf(row, 'type'),
    charset: textOf(row, 'charset') || null,
    collation: textOf(row, 'collation_name') || null,
    isNullable: textOf(row, 'nullable') !== 'NO',
    isGenerated: textOf(row, 'is_generated') === '1',
  }));
}

/** The columns that are not generated, in order. */
export async function readWrittenColumns(
  ask: SqlAsk,
  table: TableName,
): Promise<readonly Column[]> {
  return (await readColumns(ask, table)).filter(({ isGenerated }) => !isGenerated);
}

/** The columns and unique indexes of a table; null when there is no such table. */
export async function readTableShape(ask: SqlAsk, table: TableName): Promise<TableShape | null> {
  const columns = await readColumns(ask, table);
  if (columns.length === 0) return null;
  // An invisible index cannot be named in a query.
  const rows = await ask(`
    SELECT INDEX_NAME AS index_name, COLUMN_NAME AS name, SUB_PART AS sub_part, COLLATION AS direction
    FROM information_schema.STATISTICS
    WHERE ${isTableSql(table)} AND NON_UNIQUE = 0 AND IS_VISIBLE = 'YES'
    ORDER BY INDEX_NAME = 'PRIMARY' DESC, INDEX_NAME, SEQ_IN_INDEX`);
  const parts = new Map<string, IndexPart[]>();
  for (const row of rows) {
    const index = textOf(row, 'index_name');
    const part = {
      column: textOf(row, 'name') || null,
      isWhole: textOf(row, 'sub_part') === '',
      isDescending: textOf(row, 'direction') === 'D',
    };
    parts.set(index, [...(parts.get(index) ?? []), part]);
  }
  const uniqueIndexes = [...parts].map(
    ([index, found]): UniqueIndex => ({ name: index, parts: found }),
  );
  return { schema: table.schema, name: table.name, columns, uniqueIndexes };
}

/** The table without the `ignored` columns and its generated ones. Undefined ignores none. */
export function withoutColumns(
  shape: TableShape,
  ignored: readonly string[] | undefined,
): TableShape {
  if (ignored === undefined) return shape;
  const columns = shape.columns.filter(
    ({ name, isGenerated }) => !isGenerated && !ignored.includes(name.toLowerCase()),
  );
  return { ...shape, columns };
}

/** Only those of the `named` columns whose default is an expression, such as `NOW()`. */
export async function withComputedDefaults(
  ask: SqlAsk,
  table: TableName,
  named: readonly string[],
): Promise<TableShape> {
  const rows = await ask(`
    SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS
    WHERE ${isTableSql(table)} AND EXTRA LIKE '%DEFAULT_GENERATED%'`);
  const computed = rows.map((row) => textOf(row, 'name'));
  const columns = (await readColumns(ask, table)).filter(
    ({ name }) => computed.includes(name) && named.includes(name.toLowerCase()),
  );
  return { schema: table.schema, name: table.name, columns, uniqueIndexes: [] };
}
