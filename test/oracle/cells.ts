import { isUtf8 } from 'node:buffer';
import type { Connection } from 'mysql2/promise';

/** Each value as text that keeps all of its bytes. */
export async function readCells(root: Connection, sql: string): Promise<readonly string[][]> {
  return (await readBytes(root, sql)).map((cells) => cells.map(textOf));
}

export async function readBytes(root: Connection, sql: string): Promise<(Buffer | null)[][]> {
  const [rows] = await root.query({ sql, rowsAsArray: true, typeCast: (field) => field.buffer() });
  return rows as unknown as (Buffer | null)[][];
}

function textOf(cell: Buffer | null): string {
  if (cell === null) return 'NULL';
  return isUtf8(cell) ? JSON.stringify(cell.toString()) : `0x${cell.toString('hex')}`;
}

export function linesOf(rows: readonly (readonly string[])[]): readonly string[] {
  return rows.map((cells) => cells.join(' ')).sort();
}

/** MySQL accepts a new virtual column that it cannot compute for the rows that exist. */
export function isDataError(thrown: unknown): boolean {
  return String((thrown as Record<string, unknown>)['sqlState']).startsWith('22');
}
