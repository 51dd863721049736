import { quoteName } from '../../../base/quote-name.ts';
import { jsonSqlByPath } from '../../../mysql-bridge/formats/rows/exact-json.ts';
import { selectSql, takeValue } from '../../../mysql-bridge/formats/rows/exact-values.ts';
import { orderedSql, tableSql } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { wireText } from '../cluster-connection.ts';
import { type DetailedDefinition, labelOf, type StoredColumn } from '../core/stored-definition.ts';
import { ImportError } from '../errors.ts';
import { currentJsonText, findJsonPaths } from './json-paths.ts';
import type { SnapshotSession } from './snapshot-session.ts';
import { rangePlan, tableRanges } from './table-ranges.ts';

interface ColumnReader {
  readonly selected: readonly string[];
  /** Removes the column's values from the front of a row, and returns them as one expression. */
  take(values: (Buffer | null)[]): string;
}

const statementBytes = 1024 * 1024;
/** A statement is sent as one string, and V8 has none of 512 MiB. */
const rowBytesMax = 500 * 1024 * 1024;

/**
 * INSERT statements with the exact values of a table, and one character for each byte. The cluster
 * computes generated columns itself, so a table that has some is loaded in the time zone `zone`.
 */
export async function* tableInserts(
  session: SnapshotSession,
  table: DetailedDefinition,
  zone: string | null,
): AsyncGenerator<string> {
  const columns = table.columns.filter(({ isGenerated }) => !isGenerated);
  const isZoned = zone !== null && zone !== '+00:00' && columns.length < table.columns.length;
  if (isZoned) yield `SET time_zone = '${zone}'`;
  const names = columns.map(({ name }) => quoteName(name)).join(',');
  const head = wireText(Buffer.from(`INSERT INTO ${tableSql(table)} (${names}) VALUES `));
  let rows: string[] = [];
  let length = 0;
  for await (const range of tableRanges(session, table)) {
    const from = orderedSql(rangePlan(table), range);
    const readers: ColumnReader[] = [];
    for (const column of columns)
      readers.push(await readerOf(session, table, column, { from, isZoned }));
    // The driver refuses a result with a column such as `__proto__`.
    const selected =
      readers
        .flatMap((reader) => reader.selected)
        .map((sql) => `${sql} AS v`)
        .join(', ') || '1';
    for await (const values of session.stream(`SELECT ${selected} FROM ${from}`)) {
      checkSize(table, values);
      const row = `(${readers.map((reader) => reader.take(values)).join(',')})`;
      rows.push(row);
      length += row.length;
      if (length < statementBytes) continue;
      yield head + rows.join(',');
      [rows, length] = [[], 0];
    }
  }
  if (rows.length > 0) yield head + rows.join(',');
}

async function readerOf(
  session: SnapshotSession,
  table: DetailedDefinition,
  column: StoredColumn,
  { from, isZoned }: { readonly from: string; readonly isZoned: boolean },
): Promise<ColumnReader> {
  const selected = selectSql(column, tableSql(table));
  if (/char|text|binary|blob/.test(column.type)) return { selected, take: takeBytes };
  if (isZoned && column.type === 'timestamp') return { selected, take: takeUtcTime };
  if (column.type !== 'json' || !session.isMySql5)
    return { selected, take: (values) => takeValue(column, values) };
  const { paths, typesSql } = await findJsonPaths(session, column.name, from);
  const indexes = new Map(paths.map((path, at) => [path, at]));
  const take = (values: (Buffer | null)[]): string => {
    const [document, typeList] = values.splice(0, 2);
    if (!document) return 'NULL';
    const types = String(typeList).split(',');
    return jsonSqlByPath(currentJsonText(document), (path) => types[indexes.get(path) ?? -1]);
  };
  return { selected: [quoteName(column.name), typesSql], take };
}

/** Most data is strings, and this literal is half as long as a hexadecimal one. */
function takeBytes(values: (Buffer | null)[]): string {
  const value = values.shift();
  return value ? `_binary'${value.toString('latin1').replaceAll(/['\\]/g, '\\$&')}'` : 'NULL';
}

/** The offset keeps apart the two moments that have the same local time in autumn. */
function takeUtcTime(values: (Buffer | null)[]): string {
  const value = values.shift();
  return value ? `'${value}${value.includes('0000-') ? '' : '+00:00'}'` : 'NULL';
}

function checkSize(table: DetailedDefinition, values: readonly (Buffer | null)[]): void {
  if (values.reduce((sum, value) => sum + (value?.length ?? 0), 0) <= rowBytesMax) return;
  const message = `${labelOf(table)} has a row of more than 500 MiB, which cannot be imported`;
  throw new ImportError('IMPORT_SOURCE_FAILED', message);
}
