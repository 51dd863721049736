import { EventType } from '../../formats/binlog/event-types.ts';
import {
  type EventRows,
  RowsFlag,
  type RowValues,
  valuesText,
} from '../../formats/rows/rows-event.ts';
import { type AppliedIndex, isUnique } from './applied-table.ts';
import type { RowsHead } from './fed-table.ts';
import { mayInsertAgain, searchedKeyOf } from './hash-collisions.ts';

// In a keyless table, an applier scans once for each event, and changes rows as it meets them. The
// source's order is kept only between events. Each further event may cost a scan of the table, so
// an event is split only where the order can matter.

/** Up to this size, an event is also split on mere suspicion. */
const smallRowsMax = 100;

/** Whether the applier chooses the order of the rows in such an event. */
export function isUnordered({ type, table }: RowsHead): boolean {
  if (table.definition?.key.length !== 0) return false;
  return type === EventType.updateRows || (type === EventType.deleteRows && table.isParent);
}

/** Is asked about each row in order, and says whether that row must begin a new event. */
export type StartsEvent = (row: number) => boolean;

/** `isCareful`: the applier has refused these rows before. */
export function orderOf(head: RowsHead, rows: EventRows, isCareful: boolean): StartsEvent {
  if (!isUnordered(head) || rows.count === 1) return () => false;
  const { type, flags, table } = head;
  const mayCollide = type === EventType.updateRows && table.risksCollisions;
  // Inserts and deletes take the place of such updates, and their order does not matter.
  const isReplaced = mayCollide && searchedKeyOf(table) === null && mayInsertAgain(table);
  if (isReplaced || (mayCollide && isCareful)) return () => isCareful;
  const unique = table.definition?.indexes.filter(isUnique) ?? [];
  const isThorough = isCareful || rows.count <= smallRowsMax;
  const runsForeignKeys = table.isParent && (flags & RowsFlag.noForeignKeyChecks) === 0;
  if (isThorough && runsForeignKeys) return () => true;
  if (type !== EventType.updateRows) return () => false;
  return isThorough ? possibleConflicts(rows, unique) : evidentConflicts(rows, unique);
}

/** Rows that continue an earlier row of their event, or follow one that frees a unique value. */
function possibleConflicts(rows: EventRows, unique: readonly AppliedIndex[]): StartsEvent {
  const written = new Set<string>();
  let hasFreedValue = false;
  return (row) => {
    const [before, after] = [rows.values(row, 0), rows.values(row, 1)];
    const starts = hasFreedValue || written.has(valuesText(before));
    if (starts) written.clear();
    written.add(valuesText(after));
    // Different bytes may be equal to an index: by a collation, a prefix or a function.
    hasFreedValue = unique.some((index) => freesValue(index, before, after));
    return starts;
  };
}

/** Rows with the bytes of a unique value that an earlier row of their event has had or got. */
function evidentConflicts(rows: EventRows, unique: readonly AppliedIndex[]): StartsEvent {
  const touched = new Set<number>();
  return (row) => {
    const keys: number[] = [];
    for (const [at, { columns }] of unique.entries()) {
      const [before, after] = [rows.hashOf(row, 0, columns), rows.hashOf(row, 1, columns)];
      if (before !== null) keys.push(before + at);
      if (after !== null && after !== before) keys.push(after + at);
    }
    const starts = keys.some((key) => touched.has(key));
    if (starts) touched.clear();
    for (const key of keys) touched.add(key);
    return starts;
  };
}

function freesValue(index: AppliedIndex, before: RowValues, after: RowValues): boolean {
  const old = keyOf(index, before);
  const wasTaken = index.expression !== null || !old.includes(null);
  return wasTaken && valuesText(old) !== valuesText(keyOf(index, after));
}

function keyOf({ columns }: AppliedIndex, values: RowValues): RowValues {
  return columns.map((column) => values[column] ?? null);
}
