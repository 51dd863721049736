import type { Connection } from 'mysql2/promise';
import { readCatalog } from './catalog.ts';
import { isDataError, linesOf, readCells } from './cells.ts';
import { database, quoteName } from './statement.ts';

/** A table just after a statement has numbered its rows. */
export interface NumberedRows {
  readonly whole: readonly string[];
  /** The numbers, and the rows without them. The order of the numbering changes neither. */
  readonly apart: readonly string[];
}

/** `quoted` is the table's name as a statement writes it. Null if it cannot be read. */
export async function readNumberedRows(
  session: Connection,
  quoted: string,
): Promise<NumberedRows | null> {
  const table = (await readCatalog(session)).find(({ name }) => quoteName(name) === quoted);
  if (table === undefined) return null;
  const columns = table.columns.filter(({ isVirtual }) => !isVirtual);
  const at = columns.findIndex(({ isAutoIncrement }) => isAutoIncrement);
  const list = columns.map(({ name }) => `HEX(CONCAT(${session.escapeId(name)}))`);
  try {
    const hint = "/*+ SET_VAR(time_zone = '+00:00') */";
    const rows = await readCells(session, `SELECT ${hint} ${list} FROM ${database}.${quoted}`);
    const numbers = rows.map((cells) => cells.slice(at, at + 1));
    const others = rows.map((cells) => cells.toSpliced(at, 1));
    return { whole: linesOf(rows), apart: [...linesOf(numbers), ...linesOf(others)] };
  } catch (thrown) {
    if (isDataError(thrown)) return null;
    throw thrown;
  }
}
