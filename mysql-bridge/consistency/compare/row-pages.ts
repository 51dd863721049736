import { messageOf } from '../../../base/errors.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { selectSql, takeValue } from '../../formats/rows/exact-values.ts';
import {
  type Column,
  orderedSql,
  type RowRange,
  type TableName,
  type TablePlan,
  tableSql,
} from '../../formats/sql/table-sql.ts';
import { messageWithoutValues } from '../../formats/sql/without-values.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { CompareError } from '../repair/compare-error.ts';
import type { RowPage } from './compare-protocol.ts';
import { readWrittenColumns, type SqlAsk } from './table-shape.ts';

// Reads rows as SQL, in pages that fit into one request to another node.

const pageRowsMax = 5000;
/** As SQL, a page is about twice as long. Servers may accept statements of only 1 MiB. */
const pageBytesMax = 256 * 1024;
/** The overhead of one value as SQL, as in `_utf8mb4 X''`. */
const valueBytes = 8;
const rowMiBMax = 4;

/** The session must have a consistent view, and the time zone UTC. Throws CompareError. */
export async function readPage(
  ask: SqlAsk,
  plan: TablePlan,
  { range, offset }: { readonly range: RowRange; readonly offset: number },
): Promise<RowPage> {
  const columns = await readWrittenColumns(ask, plan);
  const from = (limit: number): string =>
    `FROM ${orderedSql(plan, range)} LIMIT ${Math.floor(offset)}, ${limit}`;
  const lengths = columns.map(({ name }) => `IFNULL(LENGTH(${quoteName(name)}), 0)`);
  const sizes = await ask(`SELECT ${lengths.join(' + ')} AS bytes ${from(pageRowsMax)}`);
  const count = fittingCount(
    sizes.map((row) => Number(textOf(row, 'bytes')) + valueBytes * columns.length),
  );
  const values = columns
    .flatMap((column) => selectSql(column, tableSql(plan)))
    .map((sql, at) => `CAST(${sql} AS BINARY) AS v${at}`);
  const hint = '/*+ SET_VAR(group_concat_max_len = 1073741824) */';
  const rows = count === 0 ? [] : await ask(`SELECT ${hint} ${values.join(', ')} ${from(count)}`);
  return {
    columns: columns.map(({ name }) => name),
    rows: rows.map((row) => rowSql(columns, row)),
  };
}

export function insertSql(table: TableName, { columns, rows }: RowPage): string {
  const names = columns.map(quoteName).join(', ');
  return `INSERT INTO ${tableSql(table)} (${names}) VALUES\n${rows.join(',\n')}`;
}

/** How many of the rows with these sizes make a page: at least one, if there is one. */
function fittingCount(sizes: readonly number[]): number {
  if ((sizes[0] ?? 0) > rowMiBMax * 2 ** 20)
    throw new CompareError('never', `a row is larger than ${rowMiBMax} MiB`);
  let bytes = 0;
  const end = sizes.findIndex((size) => {
    bytes += size;
    return bytes > pageBytesMax;
  });
  return end === -1 ? sizes.length : Math.max(1, end);
}

function rowSql(columns: readonly Column[], row: SqlRow): string {
  const values = Object.values(row).map((value) => (Buffer.isBuffer(value) ? value : null));
  try {
    return `(${columns.map((column) => takeValue(column, values)).join(', ')})`;
  } catch (cause) {
    throw new CompareError('never', messageWithoutValues(messageOf(cause)), { cause });
  }
}
