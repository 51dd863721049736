import type { Connection } from 'mysql2/promise';
import type { ChangeEvent, EventRow } from '../node/changes/change-event.ts';
import { type Column, readCatalog, showGeneratedKeys, type Table } from './catalog.ts';
import { isDataError, readBytes } from './cells.ts';
import { firstMismatch } from './contents.ts';
import { contentsFind, type Find } from './finds.ts';
import { database } from './statement.ts';

// Rebuilds a table from events, and compares it with SELECT. The conversions of values are those of
// docs/reference/change-events.md, and share no code with the stream.

export interface SelectedTable {
  readonly table: Table;
  /** Null if MySQL cannot compute a virtual column. */
  readonly rows: readonly EventRow[] | null;
}

export type SelectedTables = ReadonlyMap<string, SelectedTable>;

/** The session must have the default settings. */
export async function selectTables(session: Connection): Promise<SelectedTables> {
  await session.query(`SET time_zone = '+00:00' ${showGeneratedKeys}`);
  const tables = new Map<string, SelectedTable>();
  for (const table of await readCatalog(session)) {
    const { name, columns } = table;
    const list = columns.map(
      (one) => session.escapeId(one.name) + (/^(?:float|double)/.test(one.type) ? ' * 1e0' : ''),
    );
    const sql = `SELECT ${list} FROM ${database}.${session.escapeId(name)} USE INDEX ()`;
    const cells = await readBytes(session, sql).catch((thrown: unknown) => {
      if (isDataError(thrown)) return null;
      throw thrown;
    });
    const rowOf = (row: readonly (Buffer | null)[]): EventRow =>
      Object.fromEntries(columns.map((one, at) => [one.name, jsonValue(one, row[at] ?? null)]));
    tables.set(name, { table, rows: cells?.map(rowOf) ?? null });
  }
  return tables;
}

function jsonValue({ type, isText }: Column, cell: Buffer | null): string | number | null {
  if (cell === null) return null;
  if (/^(?:(?:tiny|small|medium)?int|year|float|double)/.test(type)) return Number(cell);
  if (/^(?:bigint|decimal)/.test(type)) return String(cell).replace(/^0+(?=\d)/, '');
  return cell.toString(isText || /^(?:json|date|time)/.test(type) ? 'utf8' : 'base64');
}

interface Sides {
  readonly name: string;
  /** Undefined if that side has no such table. */
  readonly events: readonly ChangeEvent[] | undefined;
  readonly selected: SelectedTable | undefined;
}

/** Each change must find its row with the old values, also in a table with a key. */
export function rebuiltFind(origin: string, { name, events, selected }: Sides): Find | null {
  if (events === undefined || selected === undefined) {
    const owner = events === undefined ? 'the primary' : origin;
    return { kind: `${origin} has other tables`, details: [`only ${owner} has ${name}`] };
  }
  if (selected.rows === null) return null;
  const textOf = (row: EventRow): string => rowText(selected.table, row);
  const rows: string[] = [];
  for (const { before, after, source } of events) {
    const at = before ? rows.indexOf(textOf(before)) : rows.length;
    if (at === -1) {
      const details = [`${name} in ${source.gtid}: ${textOf(before ?? {})}`, ...rows];
      return { kind: `${origin} changes a row that it has not delivered`, details };
    }
    rows.splice(at, 1, ...(after ? [textOf(after)] : []));
  }
  const side = (lines: readonly string[]) => [{ topic: 'rows', subject: name, lines }];
  const mismatch = firstMismatch(side(selected.rows.map(textOf)), side(rows));
  return mismatch && contentsFind(`${origin} differs`, ['the primary', origin], mismatch);
}

/** A FLOAT is read as a consumer reads it: into four bytes. */
function rowText(table: Table, row: EventRow): string {
  const entries = Object.entries(row).flatMap(([name, value]) => {
    const column = table.columns.find((one) => one.name === name);
    if (column !== undefined && dependsOnReader(column, table)) return [];
    const isFloat = column?.type.startsWith('float') && typeof value === 'number';
    return [[name, isFloat ? Math.fround(value) : value]];
  });
  return JSON.stringify(Object.fromEntries(entries));
}

/**
 * No server stores a virtual column. If its expression depends on a setting, each session of a
 * plain MySQL sees a value of its own, and the binlog has that of the writer.
 */
function dependsOnReader(column: Column, table: Table): boolean {
  if (!column.isVirtual) return false;
  const sources = table.columns.filter(({ name }) => column.expression.includes(`\`${name}\``));
  return (
    /date_format|name\(/.test(column.expression) ||
    [column, ...sources].some(({ type }) => /^timestamp|time\(/.test(type)) ||
    sources.some((one) => dependsOnReader(one, table))
  );
}
