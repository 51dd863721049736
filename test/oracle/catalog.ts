import type { Connection, RowDataPacket } from 'mysql2/promise';
import { database, quoteName } from './statement.ts';

// The generator keeps no model of MySQL. It asks the plain server which tables exist.

export interface Column {
  readonly name: string;
  /** As in a definition, such as `varchar(20)`. */
  readonly type: string;
  readonly isNullable: boolean;
  readonly isText: boolean;
  readonly hasConstantDefault: boolean;
  readonly isGenerated: boolean;
  readonly isVirtual: boolean;
  /** Empty unless it is generated. */
  readonly expression: string;
  readonly isAutoIncrement: boolean;
  /** Part of the primary key, or of the unique key that InnoDB uses in its place. */
  readonly isKey: boolean;
}

/** One column of a foreign key. */
export interface Reference {
  readonly column: string;
  readonly parent: string;
  readonly parentColumn: string;
}

export interface Table {
  readonly name: string;
  readonly columns: readonly Column[];
  /** The names of its indexes; `PRIMARY` is the primary key. */
  readonly indexes: readonly string[];
  /** What a foreign key can reference. These types include the collation, which must match. */
  readonly uniqueKeys: readonly (readonly Pick<Column, 'name' | 'type'>[])[];
  readonly references: readonly Reference[];
  /** The indexes that begin with an expression or a virtual column, except multi-valued ones. */
  readonly computedIndexes: readonly { readonly name: string; readonly expression: string }[];
}

export type Catalog = readonly Table[];

/** Continues a SET statement. The nodes hide these keys by default. */
export const showGeneratedKeys =
  '/*!80030 , show_gipk_in_create_table_and_information_schema = ON */';

export async function readCatalog(root: Connection): Promise<Catalog> {
  const [columns] = await root.query<RowDataPacket[]>(
    `SELECT table_name AS tableName, column_name AS name, CONVERT(column_type USING utf8mb4) AS type,
       column_default IS NOT NULL AS hasDefault,
       is_nullable AS nullable, extra AS extra, column_key AS kind, collation_name AS collation,
       CONVERT(generation_expression USING utf8mb4) AS expression
     FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
     WHERE table_schema = '${database}' AND table_type = 'BASE TABLE'
     ORDER BY table_name, ordinal_position`,
  );
  const [indexes] = await root.query<RowDataPacket[]>(
    `SELECT table_name AS tableName, index_name AS name,
       column_name AS columnName, CONVERT(expression USING utf8mb4) AS expression,
       IF(non_unique OR sub_part, NULL, column_name) AS uniqueColumn
     FROM information_schema.statistics WHERE table_schema = '${database}'
     ORDER BY 1, 2, seq_in_index`,
  );
  const [references] = await root.query<(RowDataPacket & Reference)[]>(
    `SELECT table_name AS tableName, column_name AS 'column', referenced_table_name AS parent,
       referenced_column_name AS parentColumn
     FROM information_schema.key_column_usage
     WHERE table_schema = '${database}' AND referenced_table_name IS NOT NULL ORDER BY 1, 2, 3, 4`,
  );
  const byTable = Map.groupBy(columns, (row): string => row['tableName']);
  return [...byTable].map(([name, rows]) => {
    const isOwn = (row: RowDataPacket): boolean => row['tableName'] === name;
    const byIndex = Map.groupBy(indexes.filter(isOwn), (row): string => row['name']);
    return {
      name,
      columns: rows.map(columnOf),
      indexes: [...byIndex.keys()],
      uniqueKeys: [...byIndex.values()]
        .map((parts) =>
          parts.map((part) => rows.find((row) => row['name'] === part['uniqueColumn'])),
        )
        .filter((key) => key.every((row) => row !== undefined))
        .map((key) => key.map(withCollation)),
      references: references.filter(isOwn),
      computedIndexes: [...byIndex].flatMap(([index, [first]]) => {
        const expression = first === undefined ? null : expressionOf(first, rows);
        return expression === null || / array\)/.test(expression)
          ? []
          : { name: index, expression };
      }),
    };
  });
}

function expressionOf(part: RowDataPacket, columns: readonly RowDataPacket[]): string | null {
  const virtual = columns.find(
    ({ name, extra }) => name === part['columnName'] && extra.includes('VIRTUAL'),
  );
  if (virtual !== undefined) return quoteName(virtual['name']);
  // The quotes of its strings have backslashes.
  return part['expression']?.replaceAll(/\\(.)/g, '$1') ?? null;
}

function withCollation({ name, type, collation }: RowDataPacket): Pick<Column, 'name' | 'type'> {
  return { name, type: collation === null ? type : `${type} COLLATE ${collation}` };
}

function columnOf(row: RowDataPacket): Column {
  return {
    name: row['name'],
    type: row['type'],
    isNullable: row['nullable'] === 'YES',
    isGenerated: /(?:VIRTUAL|STORED) GENERATED/.test(row['extra']),
    isVirtual: row['extra'].includes('VIRTUAL GENERATED'),
    isText: ![null, 'binary'].includes(row['collation']),
    hasConstantDefault: row['hasDefault'] === 1 && !row['extra'].includes('DEFAULT_GENERATED'),
    expression: row['expression'],
    isAutoIncrement: row['extra'].includes('auto_increment'),
    isKey: row['kind'] === 'PRI',
  };
}
