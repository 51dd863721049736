import { createConnection } from 'mysql2';
import { quoteName } from '../../base/quote-name.ts';
import type { Column, TableName } from '../../mysql-bridge/compare/core/table-sql.ts';
import { isTableSql, tableSql } from '../../mysql-bridge/compare/core/table-sql.ts';
import { checksumTable } from '../../mysql-bridge/compare/table-checksum.ts';
import { readColumns, type SqlAsk } from '../../mysql-bridge/compare/table-shape.ts';
import { textOf } from '../../mysql-bridge/server/server-facts.ts';
import { jsonSql, jsonTypesSql } from './exact-json.ts';

// Copies rows between two servers without a conversion that could change a value.

/** Both sessions need these settings. They accept every value that a table can hold. */
export const copySettingsSql = `SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES',
  time_zone = '+00:00', foreign_key_checks = OFF, group_concat_max_len = 1073741824`;

const statementLengthMax = 1024 * 1024;
const floatTypes = ['float', 'double'];
/** These are copied as their number, which is exact where two members have equal names. */
const numberedTypes = ['bit', 'enum', 'set'];
const numberTypes = ['tinyint', 'smallint', 'mediumint', 'int', 'bigint', 'decimal', 'year'];
const timeTypes = ['date', 'time', 'datetime', 'timestamp'];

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
  const generated = await ask(`SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS
    WHERE ${isTableSql(table)} AND GENERATION_EXPRESSION <> ''`);
  const columns = (await readColumns(ask, table)).filter(({ name }) =>
    generated.every((row) => textOf(row, 'name') !== name),
  );
  const head = `INSERT INTO ${tableSql(into)} (${columns.map(({ name }) => quoteName(name)).join(', ')}) VALUES `;
  const selected = columns.flatMap(selectSql).join(', ') || '1';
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

/** The checksum of `binraft check`, and one of the types of the values within JSON documents. */
export async function exactChecksum(
  ask: SqlAsk,
  table: TableName,
  columns: readonly Column[],
): Promise<{ readonly rows: number; readonly text: string }> {
  const { rows, text } = await checksumTable(ask, table, columns);
  const sums = [text];
  for (const { name } of columns.filter(({ type }) => type === 'json')) {
    const types = jsonTypesSql(`t.${quoteName(name)}`);
    const [row] = await ask(`SELECT SUM(CRC32(${types})) AS types FROM ${tableSql(table)} AS t`);
    sums.push(textOf(row, 'types'));
  }
  return { rows, text: sums.join(' ') };
}

/** Streams rows as the bytes that the server holds. */
async function* rawRows(login: RowSource['login'], sql: string): AsyncGenerator<(Buffer | null)[]> {
  const connection = createConnection({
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

function selectSql({ name, type }: Column): readonly string[] {
  const column = `t.${quoteName(name)}`;
  // The text of a FLOAT is rounded to six digits; the text of this product is exact.
  if (floatTypes.includes(type)) return [`${column} * 1e0`];
  if (numberedTypes.includes(type)) return [`CAST(${column} AS UNSIGNED)`];
  return type === 'json' ? [column, jsonTypesSql(column)] : [column];
}

/** Removes what `selectSql` gave for this column from the front of `values`. */
function takeValue({ type, charset }: Column, values: (Buffer | null)[]): string {
  const value = values.shift() ?? null;
  const jsonTypes = type === 'json' ? String(values.shift()) : null;
  if (value === null) return 'NULL';
  if (jsonTypes !== null) return jsonSql(String(value), jsonTypes);
  if (floatTypes.includes(type)) return value.includes('e') ? String(value) : `${value}e0`;
  if (numberTypes.includes(type) || numberedTypes.includes(type)) return String(value);
  if (timeTypes.includes(type)) return `'${value}'`;
  return `_${charset ?? 'binary'} X'${value.toString('hex')}'`;
}
