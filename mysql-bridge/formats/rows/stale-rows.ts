import { EventType } from '../binlog/event-types.ts';
import { type EventRows, RowsFlag, type RowValues, valuesText } from './rows-event.ts';

/** One row event, with the positions of its table's primary key; none for a keyless table. */
export interface KeyedRows {
  readonly type: number;
  readonly flags: number;
  readonly tableId: number;
  readonly key: readonly number[];
  /** The columns of each nullable unique key, if they are known. */
  readonly uniqueKeys?: readonly (readonly number[])[];
  /** Whether a cascade of the statement can have reached a row with these values. */
  readonly mayBeCascaded: (values: RowValues) => boolean;
  readonly rows: EventRows;
}

/** What has become of a row since it was read: nothing, it is gone, or it has these values now. */
export type RowFate = 'as-logged' | 'gone' | RowValues;

const cascadeFlags = RowsFlag.hasCascadedRows | RowsFlag.noForeignKeyChecks;
/** A joined DELETE reads its stale row first, so the beginning of a statement matters most. */
const rememberedBytesMax = 16 * 1024 * 1024;
const valueOverheadBytes = 64;

/**
 * Finds the rows that a logged cascade has deleted or changed after their statement had read them.
 * A joined DELETE reads a child, deletes the parent, and then logs the child as it read it. A
 * trigger that changes the parent has the same effect. One instance serves one statement.
 */
export class StaleRows {
  /** By table id, and then by a row's key. A keyless row goes by all values that it had. */
  readonly #known = new Map<number, Map<string, RowFate>>();
  readonly #assumesCascades: boolean;
  #bytes = 0;

  /**
   * A cascade's rows join the event of a row that the statement itself has just changed, and get
   * its flags. With `assumesCascades`, all rows but the first of an event count as such rows.
   */
  constructor(assumesCascades = false) {
    this.#assumesCascades = assumesCascades;
  }

  /** Whether `take` has to see such an event. */
  needs({ type, flags, tableId }: Pick<KeyedRows, 'flags' | 'tableId' | 'type'>): boolean {
    return this.#known.has(tableId) || (isCascade(flags) && type !== EventType.writeRows);
  }

  /** Follows a table from its first row. An event has the flags of only the row that began it. */
  watch(tableId: number): void {
    if (!this.#known.has(tableId)) this.#known.set(tableId, new Map());
  }

  /** An event of this table could not be read. It may have brought any row back. */
  forget(tableId: number): void {
    this.#known.delete(tableId);
  }

  /** Takes each row of the events that it needs, in order. */
  take(read: KeyedRows, row: number): RowFate {
    const isAssumed = this.#assumesCascades && row > 0;
    const event = isAssumed ? { ...read, flags: read.flags | cascadeFlags } : read;
    const { type, flags, tableId, key, rows } = event;
    const known = this.#known.getOrInsertComputed(tableId, () => new Map<string, RowFate>());
    const logged = rows.values(row, 0);
    const identity = identityOf(logged, key);
    if (type === EventType.writeRows) {
      known.delete(identity);
      return 'as-logged';
    }
    const now = key.length > 0 ? known.get(identity) : lastValues(known, identity);
    const fate = isAnotherRow(event, logged) ? 'as-logged' : fateOf(logged, now);
    const [, after] = imagesOf(rows, row, fate);
    if (key.length > 0) this.#remember(known, identity, undefined);
    else if (isCascade(flags) || !mayRepeat(event, logged)) this.#remember(known, identity, after);
    if (after === undefined) return fate;
    if (key.length > 0) this.#remember(known, identityOf(after, key), after);
    else known.delete(valuesText(after));
    return fate;
  }

  #remember(known: Map<string, RowFate>, identity: string, now: RowValues | undefined): void {
    this.#bytes += identity.length + valueOverheadBytes;
    for (const value of now ?? []) this.#bytes += (value?.length ?? 0) + valueOverheadBytes;
    if (this.#bytes > rememberedBytesMax) known.delete(identity);
    // The values are views, which would keep their whole event in memory.
    else known.set(identity, now?.map((value) => value && Buffer.from(value)) ?? 'gone');
  }
}

/**
 * The true images of a row: one, or two for an update. InnoDB writes only the columns that an
 * update changes, so the others keep what a cascade has given them. An update of a row that is
 * gone brings the row back.
 */
export function imagesOf(
  rows: EventRows,
  row: number,
  fate: RowFate,
): readonly [RowValues] | readonly [RowValues, RowValues] {
  const logged = rows.values(row, 0);
  const before = typeof fate === 'string' ? logged : fate;
  if (rows.imagesPerRow === 1) return [before];
  const after = rows.values(row, 1);
  if (before === logged) return [before, after];
  return [
    before,
    after.map((value, at) => (isSame(value, logged[at]) ? (before[at] ?? null) : value)),
  ];
}

/**
 * A keyless table may have equal rows. A cascade changes all of them, and logs each. A program that
 * turns foreign key checks off logs its rows with the same flags, but may change only some.
 */
function isAnotherRow(event: KeyedRows, logged: RowValues): boolean {
  return mayRepeat(event, logged) && (isCascade(event.flags) || !event.mayBeCascaded(logged));
}

/** Whether the table can have a second row with these values. */
function mayRepeat({ key, uniqueKeys = [] }: KeyedRows, values: RowValues): boolean {
  const hasNull = (columns: readonly number[]): boolean =>
    columns.some((at) => values[at] === null);
  return key.length === 0 && uniqueKeys.every(hasNull);
}

/** Follows a keyless row through several cascades. Values that a row has again end the chain. */
function lastValues(known: ReadonlyMap<string, RowFate>, identity: string): RowFate | undefined {
  let now = known.get(identity);
  while (typeof now === 'object' && known.has(valuesText(now))) now = known.get(valuesText(now));
  return now;
}

function fateOf(logged: RowValues, known: RowFate = 'as-logged'): RowFate {
  if (typeof known === 'string') return known;
  return known.every((value, at) => isSame(value, logged[at])) ? 'as-logged' : known;
}

function isSame(one: Buffer | null, other: Buffer | null = null): boolean {
  return one === null || other === null ? one === other : one.equals(other);
}

function isCascade(flags: number): boolean {
  return (flags & cascadeFlags) === cascadeFlags;
}

function identityOf(values: RowValues, key: readonly number[]): string {
  return valuesText(key.length === 0 ? values : key.map((column) => values[column] ?? null));
}
