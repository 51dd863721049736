import { crc32 } from '../../../base/crc32.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { BinlogType } from '../../formats/rows/column-types.ts';
import { imageParts, type RowValues, rowsHeadOf } from '../../formats/rows/rows-event.ts';
import { isUnique, searchIndexes, withInputs } from './applied-table.ts';
import type { FedTable } from './fed-table.ts';
import { valuesAt } from './lost-keys.ts';
import {
  asLogged,
  eventLike,
  type ReadRows,
  type RowEvents,
  rowsBetweenPauses,
} from './row-events.ts';

// In a keyless table, older appliers silently update any row they meet that has the CRC-32 of a
// logged one (MySQL bug 101828). That sum covers the joined values, so ('1', '23') collides with
// ('12', '3'). They also meet each row again just after updating it. Deletes compare the values.

export const collisionsFixedIn = 90300;

/**
 * The columns by which an applier searches, if they are unique. Unless one of them is NULL, an
 * event then leads it only to its own rows.
 */
export function searchedKeyOf({ definition }: FedTable): readonly number[] | null {
  const [first] = definition === null ? [] : searchIndexes(definition);
  return first !== undefined && isUnique(first) ? first.columns : null;
}

/** Columns that lead an applier straight to this row, if the event has no others. */
export function identifyingColumns(
  { definition }: FedTable,
  values: RowValues,
): readonly number[] | null {
  if (definition === null) return null;
  const found = searchIndexes(definition).find(
    (index) => isUnique(index) && !valuesAt(values, index.columns).includes(null),
  );
  // MySQL 8.0 computes a generated column again before it searches by it.
  return found?.columns.flatMap((at) => withInputs(at, definition.columns)) ?? null;
}

/** InnoDB refuses a full-text document id that has been used before. */
export function mayInsertAgain({ definition }: FedTable): boolean {
  return definition?.columns.every(({ name }) => name !== '`FTS_DOC_ID`') === true;
}

/**
 * The events for updates that run no cascade. Rows that a unique index finds stay updates. The
 * others are inserted, and their old rows are deleted at the end, in one scan. The inserts come
 * first, because a row may be updated twice.
 */
export function* withoutCollisions(sent: ReadRows, first: number, end: number): RowEvents {
  const { table, rows } = sent;
  const key = searchedKeyOf(table);
  const unique = table.definition?.indexes.filter(isUnique) ?? [];
  const isFound = (row: number): boolean => key !== null && !rows.hasNull(row, 0, key);
  const holdsUniqueValue = (row: number): boolean =>
    unique.some((index) => index.expression !== null || !rows.hasNull(row, 0, index.columns));
  if (end - first === 1 && isFound(first)) return yield asLogged(sent, first, end);
  const replaced = range(first, end).filter((row) => !isFound(row));
  if (replaced.some(holdsUniqueValue)) return yield* deleteThenInsert(sent, range(first, end));
  for (let [from, to, runs] = [first, first, 1]; from < end; [from, runs] = [to, runs + 1]) {
    if (runs % rowsBetweenPauses === 0) yield 'pause';
    while (to < end && isFound(to) === isFound(from)) to += 1;
    if (key !== null && isFound(from)) yield* byUniqueKey(sent, key, from, to);
    else yield* halves(sent, EventType.writeRows, range(from, to));
  }
  if (replaced.length > 0) yield* halves(sent, EventType.deleteRows, replaced);
}

/**
 * The old rows get only their key, so the applier sums only that. No two rows of an event have keys
 * with the same sum, before or after their update.
 */
function* byUniqueKey(
  sent: ReadRows,
  key: readonly number[],
  first: number,
  end: number,
): RowEvents {
  const { rows, table } = sent;
  const sumOf = table.needsWholeRows ? () => 0 : keySumOf(table, key);
  const head = rowsHeadOf(rows.head, rows.columns.length, [key, [...rows.columns.keys()]]);
  const sums = new Set<number>();
  let [from, parts]: [number, Buffer[]] = [first, []];
  const eventUpTo = (to: number): ReturnType<typeof asLogged> =>
    to - from === 1 ? asLogged(sent, from, to) : eventLike(sent, [head, Buffer.concat(parts)]);
  for (let row = first; row < end; row += 1) {
    const before = rows.values(row, 0);
    const own = [sumOf(before), sumOf(rows.values(row, 1))];
    const isPause = (row - first) % rowsBetweenPauses === rowsBetweenPauses - 1;
    if (isPause || own.some((sum) => sums.has(sum))) {
      yield eventUpTo(row);
      [from, parts] = [row, []];
      sums.clear();
    }
    if (isPause) yield 'pause';
    for (const sum of own) sums.add(sum);
    parts.push(...imageParts(rows.columns, before, key), rows.image(row, 1));
  }
  yield eventUpTo(end);
}

/** The applier's sum of a key. Where that is not known, all keys count as colliding. */
function keySumOf(
  { definition, columns }: FedTable,
  key: readonly number[],
): (values: RowValues) => number {
  const types = key.map((at) => definition?.columns[at]?.type);
  const hasWideBlanks = /utf16|utf32|ucs2/.test(`${types} ${definition?.charset}`);
  if (hasWideBlanks || key.some((at) => definition?.columns[at]?.generated)) return () => 0;
  const parts = key
    .toSorted((one, other) => one - other)
    .map((at) => {
      // The log leaves out the padding of CHAR and BINARY.
      const width = columns[at]?.type === BinlogType.string ? columns[at].precision : 0;
      const isBinary = definition?.columns[at]?.type.startsWith('binary');
      return { at, padding: Buffer.alloc(width, isBinary ? 0 : ' ') };
    });
  return (values) =>
    parts.reduce((sum, { at, padding }) => {
      const value = values[at] ?? null;
      return value === null ? sum : crc32(padding.subarray(value.length), crc32(value, sum));
    }, 0);
}

/**
 * For a unique index by which the applier does not search. A row that one update writes and a later
 * one changes again is neither deleted nor inserted, so the order of the rest does not matter.
 */
function* deleteThenInsert(sent: ReadRows, updates: readonly number[]): RowEvents {
  const deleted: number[] = [];
  const written = new Map<string, number[]>();
  for (const [done, row] of updates.entries()) {
    if (done % rowsBetweenPauses === rowsBetweenPauses - 1) yield 'pause';
    // A single row may be too large for a string.
    const textOf = (image: number): string =>
      updates.length === 1 ? '' : sent.rows.image(row, image).toString('latin1');
    if (written.get(textOf(0))?.pop() === undefined) deleted.push(row);
    written.getOrInsert(textOf(1), []).push(row);
  }
  yield* halves(sent, EventType.deleteRows, deleted);
  yield* halves(sent, EventType.writeRows, [...written.values()].flat());
}

/** The delete of the old rows of these updates, or the insert of their new rows. */
function* halves(sent: ReadRows, type: number, updates: readonly number[]): RowEvents {
  const { rows } = sent;
  const images: Buffer[] = [];
  for (let at = 0; at < updates.length; at += rowsBetweenPauses) {
    if (at > 0) yield 'pause';
    const batch = updates.slice(at, at + rowsBetweenPauses);
    images.push(rows.images(batch, type === EventType.writeRows ? 1 : 0));
  }
  const head = rowsHeadOf(rows.head, rows.columns.length, [[...rows.columns.keys()]]);
  yield eventLike({ ...sent, type }, [head, ...images]);
}

function range(first: number, end: number): readonly number[] {
  return Array.from({ length: end - first }, (_, at) => first + at);
}
