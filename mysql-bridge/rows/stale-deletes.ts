import { EventType } from '../binlog/event-types.ts';
import { type EventRows, RowsFlag, type RowValues, valuesText } from './rows-event.ts';

/** One row event, with the positions of its table's primary key; none for a keyless table. */
export interface KeyedRows {
  readonly type: number;
  readonly flags: number;
  readonly tableId: number;
  readonly key: readonly number[];
  readonly rows: EventRows;
}

/** What has become of a row before its delete: nothing, it is gone, or it has these values now. */
export type RowFate = 'as-logged' | 'gone' | RowValues;

const cascadeFlags = RowsFlag.hasCascadedRows | RowsFlag.noForeignKeyChecks;
/** A joined DELETE reads its stale row first, so the beginning of a statement matters most. */
const rememberedBytesMax = 16 * 1024 * 1024;
const entryOverheadBytes = 64;

/**
 * Finds the deletes of rows that a logged cascade of the same statement has already deleted or
 * changed. A joined DELETE reads a child, deletes the parent, and then logs the child as it read
 * it. One instance serves one statement.
 */
export class StaleDeletes {
  /** By table id, and then by the identity of a row. */
  readonly #cascaded = new Map<number, Map<string, RowFate>>();
  #bytes = 0;

  /** Whether `take` has to see such an event. */
  needs({ type, flags, tableId, key }: Omit<KeyedRows, 'rows'>): boolean {
    if (this.#cascaded.has(tableId)) return true;
    const isKeylessUpdate = type === EventType.updateRows && key.length === 0;
    return isCascade(flags) && (type === EventType.deleteRows || isKeylessUpdate);
  }

  /** An event of this table could not be read. It may have brought any row back. */
  forget(tableId: number): void {
    this.#cascaded.delete(tableId);
  }

  /** Takes each row of the events that it needs, in order. */
  take({ type, flags, tableId, key, rows }: KeyedRows, row: number): RowFate {
    const known = this.#cascaded.get(tableId) ?? new Map<string, RowFate>();
    this.#cascaded.set(tableId, known);
    const isKeylessCascade = isCascade(flags) && key.length === 0;
    if (type !== EventType.deleteRows) {
      const after = rows.values(row, rows.imagesPerRow - 1);
      if (isKeylessCascade && type === EventType.updateRows)
        this.#remember(known, valuesText(rows.values(row, 0)), after);
      known.delete(identityOf(after, key));
      return 'as-logged';
    }
    const identity = identityOf(rows.values(row, 0), key);
    // A keyless table may have equal rows. A cascade deletes all of them, and logs each.
    const fate = isKeylessCascade ? undefined : known.get(identity);
    if (isCascade(flags)) this.#remember(known, identity, null);
    return fate ?? 'as-logged';
  }

  #remember(known: Map<string, RowFate>, identity: string, now: RowValues | null): void {
    this.#bytes += identity.length + entryOverheadBytes * (1 + (now?.length ?? 0));
    if (this.#bytes > rememberedBytesMax) return;
    // The values are views, which would keep their whole event in memory.
    known.set(identity, now?.map((value) => value && Buffer.from(value)) ?? 'gone');
  }
}

function isCascade(flags: number): boolean {
  return (flags & cascadeFlags) === cascadeFlags;
}

function identityOf(values: RowValues, key: readonly number[]): string {
  return valuesText(key.length === 0 ? values : key.map((column) => values[column] ?? null));
}
