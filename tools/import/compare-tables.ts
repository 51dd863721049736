import type { SqlRow } from '../../mysql-bridge/server/sql-session.ts';
import { quoteName } from './core/quote-name.ts';

type Ask = (sql: string) => Promise<readonly SqlRow[]>;

/** One table as both servers have it. */
export interface ComparedTable {
  readonly name: string;
  readonly isEqual: boolean;
}

const separator = "'\\0'";

/**
 * Compares the rows of all tables by count and checksum. It is computed from the columns that
 * people see: versions store rows differently, and a cluster adds keys that nobody sees.
 */
export async function* compareTables(
  schemas: readonly string[],
  { old, cluster }: { readonly old: Ask; readonly cluster: Ask },
): AsyncGenerator<ComparedTable> {
  for (const schema of schemas) {
    const tables = await cluster(
      `SELECT HEX(table_name) AS name FROM information_schema.tables
       WHERE table_type = 'BASE TABLE' AND HEX(table_schema) = '${hexOf(schema)}'`,
    );
    for (const row of tables) {
      const table = Buffer.from(String(row['name']), 'hex').toString();
      const columns = await cluster(
        `SELECT HEX(column_name) AS name FROM information_schema.columns
         WHERE HEX(table_schema) = '${hexOf(schema)}' AND HEX(table_name) = '${hexOf(table)}'
           AND NOT (extra LIKE '%INVISIBLE%' AND column_name = 'my_row_id')
         ORDER BY ordinal_position`,
      );
      const names = columns.map(({ name }) => Buffer.from(String(name), 'hex').toString());
      const sql = checksumSql(schema, table, names);
      const [[left], [right]] = await Promise.all([old(sql), cluster(sql)]);
      yield { name: `${schema}.${table}`, isEqual: textOf(left) === textOf(right) };
    }
  }
}

function checksumSql(schema: string, table: string, columns: readonly string[]): string {
  const values = columns.flatMap((name) => [quoteName(name), `ISNULL(${quoteName(name)})`]);
  const sum = `BIT_XOR(CRC32(CONCAT_WS(${separator}, ${values.join(', ')})))`;
  return `SELECT COUNT(*) AS row_count, ${sum} AS checksum FROM ${quoteName(schema)}.${quoteName(table)}`;
}

function textOf(row: SqlRow | undefined): string {
  return `${row?.['row_count']} ${row?.['checksum']}`;
}

function hexOf(text: string): string {
  return Buffer.from(text).toString('hex').toUpperCase();
}
