import type { ChangeEvent, EventRow } from './change-event.ts';

/**
 * Tables as a consumer rebuilds them from events. Each is a multiset of whole rows, so an event
 * that is missing, repeated or out of order shows as a change to a row that is not there.
 */
export class TableReplica {
  /** The events that could not be applied. */
  readonly faults: string[] = [];
  readonly #tables = new Map<string, Map<string, number>>();

  get tables(): readonly string[] {
    return [...this.#tables].flatMap(([name, rows]) => (rows.size > 0 ? [name] : [])).sort();
  }

  /** The rows of `schema.table`, as `rowText` writes them, sorted. */
  rowsOf(table: string): readonly string[] {
    const rows = [...(this.#tables.get(table) ?? [])];
    return rows.flatMap(([row, count]) => Array<string>(count).fill(row)).sort();
  }

  apply({ op, before, after, source }: ChangeEvent): void {
    const table = `${source.db}.${source.table}`;
    if (op === 't') this.#tables.delete(table);
    const rows = this.#tables.get(table) ?? new Map<string, number>();
    this.#tables.set(table, rows);
    if (before) {
      const row = rowText(before);
      const count = rows.get(row) ?? 0;
      if (count === 0) this.faults.push(`${source.gtid} changes a row that ${table} lacks`);
      if (count > 1) rows.set(row, count - 1);
      else rows.delete(row);
    }
    if (after) rows.set(rowText(after), (rows.get(rowText(after)) ?? 0) + 1);
  }
}

/** Values in the order of their columns. A number and its text are the same here. */
export function rowText(row: EventRow): string {
  return JSON.stringify(Object.values(row).map((value) => (value === null ? null : String(value))));
}
