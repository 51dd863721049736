import { quoteName } from '../../../base/quote-name.ts';
import { namedObjects } from '../../formats/sql/ddl-objects.ts';
import { type TableName, tableSql } from '../../formats/sql/table-sql.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { parseAppliedTable } from '../replay/applied-table.ts';
import { computedValuesOf } from '../replay/settings/computed-values.ts';
import { loggedZoneOf } from '../replay/settings/row-settings.ts';
import type { Primary } from './primary.ts';
import type { Inquiry, ReviewedStatement } from './reviewed-statement.ts';
import { TableMemory } from './table-memory.ts';

// The log has no values of a functional index, and MySQL names the time zone of a transaction only
// if its first write used one. A restore has no primary to ask, so the leader adds the zone.

const sessionsMax = 10_000;

/** The time zones of the sessions that write to a table with such an index, the newest last. */
type WriterZones = Map<number, string>;

/**
 * Each session is asked once for each table. One that writes to the same table in a second zone
 * damages that index on a plain MySQL too.
 */
export class WriterZoneMemory {
  /** Null for a table without such an index. */
  readonly #tables: TableMemory<WriterZones | null>;

  constructor(ignoresCase: boolean) {
    this.#tables = new TableMemory(ignoresCase);
  }

  takeStatement({ sql, tokens }: ReviewedStatement): void {
    for (const { schema, table } of namedObjects(tokens, sql.schema))
      this.#tables.delete({ schema, name: table });
  }

  /** Null if the transaction needs no zone, and undefined if the primary must be asked. */
  known(tables: Iterable<TableName>, connectionId: number): string | null | undefined {
    let zone: string | null = null;
    for (const table of tables) {
      const writers = this.#tables.get(table);
      if (writers === null) continue;
      const own = writers?.get(connectionId);
      if (own === undefined) return undefined;
      zone = own;
    }
    return zone;
  }

  async ask(primary: Primary, tables: readonly TableName[], connectionId: number): Promise<void> {
    for (const table of tables) {
      if (this.#tables.get(table) === undefined)
        this.#tables.set(table, (await hasZonedIndex(primary, table)) ? new Map() : null);
      const writers = this.#tables.get(table);
      if (!writers || writers.has(connectionId)) continue;
      const [oldest = 0] = writers.set(connectionId, await primary.setting('time_zone')).keys();
      if (writers.size > sessionsMax) writers.delete(oldest);
    }
  }

  /** The zone of the latest session that has written to one of these tables; null for none. */
  latest(tables: readonly TableName[]): string | null {
    const zones = tables.map((table) => [...(this.#tables.get(table)?.values() ?? [])].at(-1));
    return zones.find((zone) => zone !== undefined) ?? null;
  }
}

async function hasZonedIndex(primary: Primary, table: TableName): Promise<boolean> {
  const [row] = await primary.ask(`SHOW CREATE TABLE ${tableSql(table)}`);
  return definesZonedIndex(table.schema, Buffer.from(textOf(row, 'Create Table')));
}

function definesZonedIndex(schema: string, definition: Uint8Array): boolean {
  const computed = computedValuesOf(parseAppliedTable(quoteName(schema), definition));
  return computed !== null && computed.hiddenIndexes.length > 0;
}

/** The rows of `CREATE TABLE … SELECT` are applied in the time zone of that statement. */
export function createdZoneInquiry({ sql, status }: ReviewedStatement): Inquiry | null {
  if (!sql.text.endsWith(' START TRANSACTION') || loggedZoneOf(status) !== null) return null;
  if (!definesZonedIndex(sql.schema, Buffer.from(sql.text, 'latin1'))) return null;
  return async (primary) => ({ kind: 'zone', zone: await primary.setting('time_zone') });
}
