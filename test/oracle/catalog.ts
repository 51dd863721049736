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

export interface Table {
  readonly name: string;
  readonly columns: readonly Column[];
  /** The names of its indexes; `PRIMARY` is the primary key. */
  readonly indexes: readonly string[];
}

export type Catalog = readonly Table[];

export async function readCatalog(root: Connection): Promise<Catalog> {
  const [columns] = await root.query<RowDataPacket[]>(
    `SELECT table_name AS tableName, column_name AS name, column_type AS type,
       is_nullable AS nullable, extra AS extra, column_key AS kind
     FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
     WHERE table_schema = '${database}' AND table_type = 'BASE TABLE'
     ORDER BY table_name, ordinal_position`,
  );
  const [indexes] = await root.query<RowDataPacket[]>(
    `SELECT DISTINCT table_name AS tableName, index_name AS name
     FROM information_schema.statistics WHERE table_schema = '${database}' ORDER BY 1, 2`,
  );
  const byTable = Map.groupBy(columns, (row): string => row['tableName']);
  return [...byTable].map(([name, rows]) => ({
    name,
    columns: rows.map(columnOf),
    indexes: indexes.filter((row) => row['tableName'] === name).map((row) => row['name']),
  }));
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
