import type { Connection, RowDataPacket } from 'mysql2/promise';
import { database } from './statement.ts';

// The generator keeps no model of MySQL. It asks the plain server which tables exist.

export interface Column {
  readonly name: string;
  /** As in a definition, such as `varchar(20)`. */
  readonly type: string;
  readonly isNullable: boolean;
  readonly isGenerated: boolean;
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
  /** The expressions of functional indexes, and `name = expression` of indexed virtual columns. */
  readonly indexedExpressions: readonly string[];
}

export type Catalog = readonly Table[];

export async function readCatalog(root: Connection): Promise<Catalog> {
  const [columns] = await root.query<RowDataPacket[]>(
    `SELECT table_name AS tableName, column_name AS name, column_type AS type,
       is_nullable AS nullable, extra AS extra, column_key AS kind, collation_name AS collation,
       generation_expression AS expression
     FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
     WHERE table_schema = '${database}' AND table_type = 'BASE TABLE'
     ORDER BY table_name, ordinal_position`,
  );
  const [indexes] = await root.query<RowDataPacket[]>(
    `SELECT table_name AS tableName, index_name AS name,
       column_name AS columnName, expression AS expression,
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
      indexedExpressions: indexes.filter(isOwn).flatMap((part) => expressionOf(part, rows) ?? []),
    };
  });
}

function expressionOf(part: RowDataPacket, columns: readonly RowDataPacket[]): string | null {
  const virtual = columns.find(
    ({ name, extra }) => name === part['columnName'] && extra.includes('VIRTUAL'),
  );
  return virtual === undefined
    ? part['expression']
    : `\`${virtual['name']}\` = ${virtual['expression']}`;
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
    isAutoIncrement: row['extra'].includes('auto_increment'),
    isKey: row['kind'] === 'PRI',
  };
}
