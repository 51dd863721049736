import { readQueryStatus } from '../../formats/binlog/query-status.ts';
import type { NumberingQuestion } from '../../formats/protocol/definition-question.ts';
import { readDdl } from '../../formats/sql/ddl-objects.ts';
import { sortMark } from '../../formats/sql/key-change.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import type { ReviewedStatement } from './reviewed-statement.ts';
import { TableMemory } from './table-memory.ts';
import type { WrittenTable } from './written-tables.ts';

// A table without a key stores its rows in the order in which they were inserted. The log has the
// order of commits instead, and does not say which of two equal rows was changed. So every copy has
// the primary's order only while a single session inserts into a table whose order was known. Pure.

/** `empty`: no copy has a row. `fixed`: all copies have their rows in one order. */
export type RowOrder = 'empty' | 'fixed' | 'unknown';

interface KnownOrder {
  isEmpty: boolean;
  /** The only connection that has inserted rows since the order was known. */
  writer: number | null;
}

/** Follows the transactions of one primary, in their order. It knows nothing of earlier ones. */
export class RowOrders {
  readonly #known: TableMemory<KnownOrder>;
  /** The connection that was last told that it may number the rows. */
  readonly #allowed: TableMemory<number>;

  constructor(ignoresCase: boolean) {
    this.#known = new TableMemory(ignoresCase);
    this.#allowed = new TableMemory(ignoresCase);
  }

  of(table: TableName): RowOrder {
    const known = this.#known.get(table);
    if (known === undefined) return 'unknown';
    return known.isEmpty ? 'empty' : 'fixed';
  }

  answer({ connectionId, numbering }: NumberingQuestion): boolean {
    const { table, hasKey, hasOneRowAtMost } = numbering;
    if (hasOneRowAtMost && this.of(table) === 'unknown')
      this.#known.set(table, { isEmpty: false, writer: null });
    const isOrdered = hasKey || this.of(table) !== 'unknown';
    if (isOrdered) this.#allowed.set(table, connectionId);
    return isOrdered;
  }

  /** Whether the proxy has prepared the table for this connection, and nothing has undone that. */
  isPreparedFor(table: TableName, connectionId: number): boolean {
    return this.#allowed.get(table) === connectionId;
  }

  takeRows(table: WrittenTable, connectionId: number): void {
    const known = this.#known.get(table);
    if (known === undefined || table.writes === 'nothing') return;
    known.isEmpty = false;
    known.writer ??= connectionId;
    if (table.writes !== 'changes' && known.writer === connectionId) return;
    this.#known.delete(table);
    this.#allowed.delete(table);
  }

  takeStatement(statement: ReviewedStatement): void {
    const ddl = readDdl(statement.tokens, statement.sql.schema);
    if (ddl?.kind !== 'table') return;
    const tables = ddl.items
      .flatMap(({ objects }) => objects)
      .map(({ schema, table }) => ({ schema, name: table }));
    const effect = effectOf(statement, tables.length);
    for (const table of tables) {
      this.#allowed.delete(table);
      const isEmpty = effect === 'empty' || this.of(table) === 'empty';
      if (effect === 'unknown') this.#known.delete(table);
      else if (effect !== null) this.#known.set(table, { isEmpty, writer: null });
    }
  }
}

/** Null if the statement keeps the order, as a rebuild does. */
function effectOf({ list, sql, status }: ReviewedStatement, tableCount: number): RowOrder | null {
  const verb = list.word(0);
  if (verb === 'truncate') return 'empty';
  if (verb === 'create') {
    // MySQL also logs a CREATE TABLE IF NOT EXISTS that did nothing, but no such … SELECT.
    const hasRows = list.find(0, 'start') < list.tokens.length;
    return hasRows || readQueryStatus(status).hasXid ? 'empty' : null;
  }
  if (verb !== 'alter' || tableCount > 1) return 'unknown';
  if (sql.text.includes(sortMark)) return 'fixed';
  if (list.find(0, 'order') < list.tokens.length) return 'unknown';
  const dropsKey = list.tokens.some(
    (_, at) => list.word(at) === 'drop' && list.word(at + 1) === 'primary',
  );
  return dropsKey ? 'fixed' : null;
}
