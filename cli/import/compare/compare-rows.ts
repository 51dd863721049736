import { quoteName } from '../../../base/quote-name.ts';
import { checksumOf } from '../../../mysql-bridge/consistency/compare/table-checksum.ts';
import { type JsonReading, rowTextSql } from '../../../mysql-bridge/formats/sql/row-text.ts';
import {
  hashSql,
  orderedSql,
  type RowRange,
  type TablePlan,
  tableSql,
} from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { nearestCollation } from '../core/other-dialects.ts';
import type { DetailedDefinition, StoredColumn } from '../core/stored-definition.ts';
import { isStoredAsText } from '../core/table-definition.ts';
import { findJsonPaths } from '../snapshot/json-paths.ts';
import type { SnapshotSession } from '../snapshot/snapshot-session.ts';
import {
  lockDefinition,
  rangePlan,
  tableRanges,
  unlockDefinitions,
} from '../snapshot/table-ranges.ts';

export interface SnapshotTable {
  readonly session: SnapshotSession;
  readonly table: DetailedDefinition;
}

export interface ComparedRange {
  readonly rows: number;
  readonly difference: string | null;
  /** False if the types of some values within JSON documents are not known. */
  readonly hasAllTypes: boolean;
}

/** Compares two tables of the same definition. Each server computes a checksum of each range. */
export async function* compareRows(
  source: SnapshotTable,
  copy: SnapshotTable,
): AsyncGenerator<ComparedRange> {
  // A collation of MariaDB that was replaced may put the keys in another order.
  const isReordered = rangePlan(source.table).keyColumns.some(
    ({ column: { collation } }) => collation !== null && collation !== nearestCollation(collation),
  );
  const table = isReordered ? { ...source.table, primaryKey: [] } : source.table;
  const plan = rangePlan(table);
  for await (const range of tableRanges(source.session, table)) {
    const { rowSql, hasAllTypes } = await rowText(source, orderedSql(plan, range));
    const sql = hashSql({ ...plan, rowSql }, range);
    await lockDefinition(copy.session, copy.table);
    const [[theirRow], [ourRow]] = await Promise.all([
      source.session.ask(sql),
      copy.session.ask(sql),
    ]);
    await unlockDefinitions(copy.session);
    const [theirs, ours] = [checksumOf(theirRow), checksumOf(ourRow)];
    const problem =
      theirs.rows === ours.rows
        ? 'has other values in the cluster than at the source'
        : `has ${ours.rows} rows in the cluster, and ${theirs.rows} at the source`;
    const difference = theirs.text === ours.text ? null : problem + rangeText(plan, range);
    yield { rows: theirs.rows, difference, hasAllTypes };
  }
}

/** `rowTextSql`, in a form that the source can compute. */
async function rowText(
  { session, table }: SnapshotTable,
  rows: string,
): Promise<{ readonly rowSql: string; readonly hasAllTypes: boolean }> {
  const json = new Map<string, JsonReading>();
  let hasAllTypes = true;
  for (const { name, type, isGenerated } of table.columns) {
    if (type !== 'json' || !session.isMySql5) continue;
    const found = isGenerated ? null : await findJsonPaths(session, name, rows);
    const typesSql = `SHA2(${found?.typesSql ?? 'NULL'}, 256)`;
    json.set(name, { textSql: oldJsonText(quoteName(name)), typesSql });
    hasAllTypes &&= found?.isComplete ?? true;
  }
  const rowSql = rowTextSql(table.columns.map(asHashed), { table: tableSql(table), json });
  return { rowSql, hasAllTypes };
}

/** Both sessions use UTC, and not all servers have the same UNIX_TIMESTAMP for a zero date. */
function asHashed(column: StoredColumn): StoredColumn {
  if (column.type === 'timestamp') return { ...column, type: 'datetime' };
  return isStoredAsText(column.type) ? { ...column, type: 'char' } : column;
}

/** The text of a document as MySQL 5.7 prints it: 1 for the DOUBLE 1.0, and U+001F unescaped. */
function oldJsonText(column: string): string {
  const replacements = ["'.0,', ','", "'.0]', ']'", "'.0}', '}'", "'\\\\u001f', X'1F'"];
  return replacements.reduce(
    (text, pair) => `REPLACE(${text}, ${pair})`,
    `CAST(JSON_ARRAY(${column}) AS CHAR)`,
  );
}

function rangeText({ keyColumns }: TablePlan, { after, upTo }: RowRange): string {
  const key = `(${keyColumns.map(({ column }) => column.name).join(', ')})`;
  const bounds = Object.entries({ '>': after, '<=': upTo }).flatMap(([sign, bound]) =>
    bound === null ? [] : `${key} ${sign} (${bound.map(({ shown }) => shown).join(', ')})`,
  );
  return bounds.length === 0 ? '' : `, where ${bounds.join(' and ')}`;
}
