import type { Connection } from 'mysql2';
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
import { type Column, tableSql } from '../../mysql-bridge/formats/sql/table-sql.ts';
import { createStreamingConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { zonedSelections } from './row-zones.ts';
import type { TableSwap } from './table-swap.ts';

// Copies rows between two servers without a conversion that could change a value.

const statementLengthMax = 1024 * 1024;

export interface RowSource {
  readonly ask: SqlAsk;
  readonly login: { readonly socketPath: string; readonly user: string; readonly password: string };
}

/** Fills the copy in the cluster with the rows of the source's table. */
export async function copyRows(
  { live, copy }: TableSwap,
  { source, cluster }: { readonly source: RowSource; readonly cluster: SqlAsk },
  onProgress: (copiedRows: number) => void,
): Promise<void> {
  const columns = await readWrittenColumns(source.ask, live);
  const head = `INSERT INTO ${tableSql(copy)} (${columns.map(({ name }) => quoteName(name)).join(', ')}) VALUES `;
  const defaultZone = textOf((await cluster('SELECT @@GLOBAL.time_zone AS zone'))[0], 'zone');
  const connection = createStreamingConnection({
    ...source.login,
    rowsAsArray: true,
    typeCast: (field) => field.buffer(),
  });
  using closer = new DisposableStack();
  closer.defer(() => connection.destroy());
  const run = async (sql: string): Promise<unknown> => (await connection.promise().query(sql))[0];
  // The cluster may keep the reader of this stream waiting.
  await run(`${copySettingsSql}, character_set_results = NULL, net_write_timeout = 86400`);
  let copied = 0;
  for await (const { zone, from } of zonedSelections(live, defaultZone, { ...source, run })) {
    await cluster(`SET time_zone = '${zone}'`);
    for await (const rows of batchesOf(connection, columns, from)) {
      await cluster(head + rows.join(', '));
      copied += rows.length;
      onProgress(copied);
    }
  }
  await cluster(copySettingsSql);
}

/** Streams rows as the bytes that the server holds, and returns each as SQL. */
async function* batchesOf(
  connection: Connection,
  columns: readonly Column[],
  from: string,
): AsyncGenerator<readonly string[]> {
  // The driver refuses some names of columns, such as __proto__.
  const selected = columns
    .flatMap((column) => selectSql(column, 't'))
    .map((sql, at) => `${sql} AS c${at}`);
  const stream = connection.query(`SELECT ${selected.join(', ') || '1'} FROM ${from}`).stream();
  const onError = (error: Error): void => void stream.destroy(error);
  connection.removeAllListeners('error').on('error', onError);
  let rows: string[] = [];
  let length = 0;
  for await (const values of stream) {
    const row = `(${columns.map((column) => takeValue(column, values)).join(', ')})`;
    rows.push(row);
    length += row.length;
    if (length < statementLengthMax) continue;
    yield rows;
    [rows, length] = [[], 0];
  }
  if (rows.length > 0) yield rows;
}
