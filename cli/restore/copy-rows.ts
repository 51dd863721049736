import { quoteName } from '../../base/quote-name.ts';
import {
  readWrittenColumns,
  type SqlAsk,
} from '../../mysql-bridge/consistency/compare/table-shape.ts';
import {
  copySettingsSql,
  selectSql,
  takeValue,
} from '../../mysql-bridge/formats/rows/exact-values.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { createStreamingConnection } from '../../mysql-bridge/server/connection/driver.ts';

// Copies rows between two servers without a conversion that could change a value.

const statementLengthMax = 1024 * 1024;

export interface RowSource {
  readonly ask: SqlAsk;
  readonly login: { readonly socketPath: string; readonly user: string; readonly password: string };
}

/** INSERT statements that fill `into` with the rows of `table`, and how many rows each has. */
export async function* insertsOf(
  { ask, login }: RowSource,
  table: TableName,
  into: TableName,
): AsyncGenerator<{ readonly sql: string; readonly rows: number }> {
  const columns = await readWrittenColumns(ask, table);
  const head = `INSERT INTO ${tableSql(into)} (${columns.map(({ name }) => quoteName(name)).join(', ')}) VALUES `;
  const selected = columns.flatMap((column) => selectSql(column, 't')).join(', ') || '1';
  let rows: string[] = [];
  let length = 0;
  for await (const values of rawRows(login, `SELECT ${selected} FROM ${tableSql(table)} AS t`)) {
    const row = `(${columns.map((column) => takeValue(column, values)).join(', ')})`;
    rows.push(row);
    length += row.length;
    if (length < statementLengthMax) continue;
    yield { sql: head + rows.join(', '), rows: rows.length };
    [rows, length] = [[], 0];
  }
  if (rows.length > 0) yield { sql: head + rows.join(', '), rows: rows.length };
}

/** Streams rows as the bytes that the server holds. */
async function* rawRows(login: RowSource['login'], sql: string): AsyncGenerator<(Buffer | null)[]> {
  const connection = createStreamingConnection({
    ...login,
    rowsAsArray: true,
    typeCast: (field) => field.buffer(),
  });
  try {
    // The cluster may keep the reader of this stream waiting.
    const settings = `${copySettingsSql}, character_set_results = NULL, net_write_timeout = 86400`;
    await connection.promise().query(settings);
    const stream = connection.query(sql).stream();
    connection.on('error', (error) => stream.destroy(error));
    yield* stream;
  } finally {
    connection.destroy();
  }
}
