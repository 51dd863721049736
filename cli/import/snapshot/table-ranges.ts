import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import {
  type Key,
  nextKeySql,
  planTable,
  type RowRange,
  type TablePlan,
  tableSql,
} from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { type DetailedDefinition, labelOf, withoutCounter } from '../core/stored-definition.ts';
import { ImportError } from '../errors.ts';
import { droppedErrors, showCreate } from './read-definitions.ts';
import type { SnapshotSession } from './snapshot-session.ts';

// A transaction keeps a metadata lock on each table that it has read. An ALTER TABLE would wait for
// that lock, and all writers would wait for the ALTER TABLE. So a snapshot reads a table in ranges
// of its primary key, and releases the lock after each.

const rangeRows = 50_000;
/** Comparisons with dates and years have special cases, which could make a range miss a row. */
const rangeTypes = /int$|^(?:decimal|(?:var)?(?:char|binary))$/;
const rebuiltSinceSnapshot = ErrorNumber.tableDefChanged;

/** A snapshot cannot read a table that was altered, truncated or dropped after it began. */
export class TableChangedError extends ImportError {
  constructor(table: DetailedDefinition, { name }: SnapshotSession) {
    const message = `${labelOf(table)} was altered, truncated or dropped at ${name} before it was read; pause the schema changes, and run the same command again`;
    super('IMPORT_SOURCE_FAILED', message);
  }
}

/** The plan by which `table-sql.ts` selects ranges of this table. */
export function rangePlan({ schema, name, columns, primaryKey }: DetailedDefinition): TablePlan {
  const keyColumns = columns.filter(
    (one) => primaryKey.includes(one.name) && rangeTypes.test(one.type),
  );
  const usable = keyColumns.map((column) => column.name);
  const end = primaryKey.findIndex((column) => !usable.includes(column));
  const parts = primaryKey
    .slice(0, end === -1 ? undefined : end)
    .map((column) => ({ column, isWhole: true, isDescending: false }));
  return planTable({
    schema,
    name,
    columns: keyColumns,
    uniqueIndexes: [{ name: 'PRIMARY', parts }],
  });
}

/** Yields ranges that cover the table. Its definition cannot change while a range is in use. */
export async function* tableRanges(
  session: SnapshotSession,
  table: DetailedDefinition,
): AsyncGenerator<RowRange> {
  const plan = rangePlan(table);
  let after: Key | null = null;
  do {
    await lockDefinition(session, table);
    const upTo: Key | null = await nextKey(session, plan, after);
    yield { after, upTo };
    await unlockDefinitions(session);
    after = upTo;
  } while (after !== null);
}

async function nextKey(
  session: SnapshotSession,
  plan: TablePlan,
  after: Key | null,
): Promise<Key | null> {
  const [row] = plan.index === null ? [] : await session.ask(nextKeySql(plan, after, rangeRows));
  if (row === undefined) return null;
  return plan.keyColumns.map((_, at) => ({ raw: row[`k${at}`] ?? '', shown: row[`s${at}`] ?? '' }));
}

/** Takes the table's metadata lock. Rejects with a TableChangedError. */
export async function lockDefinition(
  session: SnapshotSession,
  table: DetailedDefinition,
): Promise<void> {
  const errors = [rebuiltSinceSnapshot, ...droppedErrors];
  const rows = await session.askUnless(errors, `SELECT 1 FROM ${tableSql(table)} LIMIT 1`);
  const current = rows && (await showCreate(session, table));
  if (current === null || withoutCounter(current.sql) !== withoutCounter(table.sql))
    throw new TableChangedError(table, session);
}

/** The snapshot itself stays open. */
export async function unlockDefinitions(session: SnapshotSession): Promise<void> {
  await session.ask('ROLLBACK TO SAVEPOINT unlocked');
}
