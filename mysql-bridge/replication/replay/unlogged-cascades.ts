import { EventType } from '../../formats/binlog/event-types.ts';
import {
  type EventRows,
  RowsFlag,
  type RowValues,
  valuesText,
} from '../../formats/rows/rows-event.ts';
import { imagesOf, type RowFate } from '../../formats/rows/stale-rows.ts';
import type { AppliedTable } from './applied-table.ts';
import type { FedTable, RowsHead } from './fed-table.ts';
import { type CascadeLink, linksOf, textAt, valuesAt } from './lost-keys.ts';

interface Link extends CascadeLink {
  /** The keys that parents have lost last, and what their children have got instead. */
  readonly lost: Map<string, RowValues | 'gone'>;
}

const lostMax = 4096;
const followedMax = 64;
const nulledKeysMax = 8;

/**
 * As `StaleRows`, for sources that do not log cascades: MySQL before 9.6. There a row is stale if
 * it still refers to a key that the statement has deleted or changed.
 */
export class UnloggedCascades {
  readonly #links: readonly Link[];
  readonly #assumesStale: boolean;

  /**
   * A key that was changed and then used again leaves open which parent a child means. Normally it
   * is the new one. With `assumesStale`, each child was read just after the child before it.
   */
  constructor(tables: readonly FedTable[], assumesStale: boolean) {
    this.#assumesStale = assumesStale;
    this.#links = linksOf(tables).map((link) => ({ ...link, lost: new Map() }));
  }

  /** Whether `take` needs the rows of such an event. */
  needs({ type, flags, table }: RowsHead): boolean {
    const runsCascades = (flags & (RowsFlag.noForeignKeyChecks | RowsFlag.hasCascadedRows)) === 0;
    const isLinked = this.#links.some((link) => joins(link, table));
    return type !== EventType.writeRows && runsCascades && isLinked;
  }

  /**
   * Takes every row event. Unread rows may bring children back to a key, as may a third table's
   * cascade. A new parent with that key does not.
   */
  record({ type, table }: RowsHead, isRead: boolean): void {
    if (type === EventType.deleteRows || this.#assumesStale) return;
    for (const link of this.#links) {
      const mayCascade = joins(link, table) ? !isRead : hasOtherCascades(link);
      if (type === EventType.writeRows ? link.child.id === table.id : mayCascade) link.lost.clear();
    }
  }

  /** Takes each row of the events that it needs, in order. */
  take({ id, definition }: FedTable, rows: EventRows, row: number): RowFate {
    const asChild = this.#links.filter(({ child }) => child.id === id);
    const keyOf = (link: Link, text: string): RowValues | 'gone' | undefined =>
      this.#assumesStale ? link.lost.get(text) : lastKey(link.lost, text);
    const fate = afterCascades(rows.values(row, 0), asChild, definition?.key ?? [], keyOf);
    const [before, after] = imagesOf(rows, row, fate);
    for (const { lost, foreignKey } of asChild) {
      if (this.#assumesStale) lost.clear();
      else if (after !== undefined) lost.delete(textAt(after, foreignKey.columns));
    }
    const recordChange = this.#assumesStale ? follow : remember;
    for (const link of this.#links) if (link.parent.id === id) recordChange(link, before, after);
    return fate;
  }
}

/** What a cascade can have done to a row that the applier misses. */
export interface PossibleCascade {
  /** The columns of each foreign key that it can have set to NULL. */
  readonly nulled: readonly (readonly number[])[];
  readonly mayBeGone: boolean;
}

/** The names of the tables that a statement has changed so far. */
export interface ChangedTables {
  readonly deletedFrom: ReadonlySet<string>;
  readonly updated: ReadonlySet<string>;
}

/** For a cascade that no comparison of bytes shows: by a collation, or through a third table. */
export function possibleCascade(
  { name, key, foreignKeys }: AppliedTable,
  { deletedFrom, updated }: ChangedTables,
): PossibleCascade | null {
  const hasOther = (tables: ReadonlySet<string>): boolean => tables.size > Number(tables.has(name));
  const reached = foreignKeys.map(({ parent, columns, onDelete, onUpdate }) => {
    const afterDelete = hasOther(deletedFrom) || deletedFrom.has(parent) ? onDelete : null;
    const afterUpdate = hasOther(updated) ? onUpdate : null;
    // A row whose own key has changed is gone, as in `afterCascades`.
    const movesKey = afterUpdate === 'CASCADE' && columns.some((at) => key.includes(at));
    const nulls = key.length === 0 && (afterDelete ?? afterUpdate) === 'SET NULL';
    return { columns, nulls, removes: afterDelete === 'CASCADE' || movesKey };
  });
  const nulled = reached.filter(({ nulls }) => nulls).map(({ columns }) => columns);
  const mayBeGone = reached.some(({ removes }) => removes);
  return nulled.length > 0 || mayBeGone ? { nulled, mayBeGone } : null;
}

/**
 * The fates to try for a row, in order. A cascade leaves no child with the old value. So the row
 * that is found with the fewest NULLs is the right one, and a row that is gone is never found.
 */
export function fatesAfter({ nulled, mayBeGone }: PossibleCascade, values: RowValues): RowFate[] {
  const fates = nulled
    .slice(0, nulledKeysMax)
    .reduce<number[][]>((unions, key) => unions.concat(unions.map((one) => [...one, ...key])), [[]])
    .slice(1)
    .sort((one, other) => one.length - other.length)
    .map((columns): RowFate => values.map((value, at) => (columns.includes(at) ? null : value)));
  return mayBeGone ? [...fates, 'gone'] : fates;
}

function joins({ parent, child }: Link, { id }: FedTable): boolean {
  return parent.id === id || child.id === id;
}

function hasOtherCascades({ parent, child, foreignKey }: Link): boolean {
  return [parent, child].some(({ definition }) =>
    definition?.foreignKeys.some((other) => other !== foreignKey && other.onUpdate !== null),
  );
}

/** A row whose own key a cascade has changed is another row to InnoDB, so the old one is gone. */
function afterCascades(
  values: RowValues,
  links: readonly Link[],
  key: readonly number[],
  keyOf: (link: Link, old: string) => RowValues | 'gone' | undefined,
): RowFate {
  let current = values;
  for (const link of links) {
    const { columns } = link.foreignKey;
    const now = keyOf(link, textAt(values, columns));
    if (now === 'gone') return now;
    if (now === undefined) continue;
    current = current.map((value, at) =>
      columns.includes(at) ? (now[columns.indexOf(at)] ?? null) : value,
    );
  }
  if (current === values) return 'as-logged';
  return textAt(current, key) === textAt(values, key) ? current : 'gone';
}

/** Follows a parent whose key has changed several times. */
function lastKey(lost: Link['lost'], first: string): RowValues | 'gone' | undefined {
  let now = lost.get(first);
  for (let steps = 0; typeof now === 'object' && steps < lost.size; steps += 1) {
    const next = lost.get(valuesText(now));
    if (next === undefined) break;
    now = next;
  }
  return now;
}

function remember(link: Link, before: RowValues, after: RowValues | undefined): void {
  const { parentColumns, lost } = link;
  const now = childrenGet(link, before, after);
  if (lost.size >= lostMax) lost.clear();
  if (now !== null) lost.set(textAt(before, parentColumns), now);
  if (after !== undefined) lost.delete(textAt(after, parentColumns));
}

/** As `remember`, but children stay with their parent through every further change. */
function follow(link: Link, before: RowValues, after: RowValues | undefined): void {
  const { parentColumns, lost } = link;
  const now = childrenGet(link, before, after);
  if (now === null) return;
  const old = textAt(before, parentColumns);
  for (const [key, value] of lost)
    if (value !== 'gone' && valuesText(value) === old) lost.set(key, now);
  if (!lost.has(old) && lost.size < followedMax) lost.set(old, now);
}

/** What this change of a parent gives its children; null if it leaves them alone. */
function childrenGet(
  { parentColumns, foreignKey }: Link,
  before: RowValues,
  after: RowValues | undefined,
): RowValues | 'gone' | null {
  const action = after === undefined ? foreignKey.onDelete : foreignKey.onUpdate;
  const isKept =
    after !== undefined && textAt(after, parentColumns) === textAt(before, parentColumns);
  if (action === null || isKept || valuesAt(before, parentColumns).includes(null)) return null;
  if (action !== 'CASCADE') return [];
  // The values are views, which would keep their whole event in memory.
  return after ? valuesAt(after, parentColumns).map((one) => one && Buffer.from(one)) : 'gone';
}
