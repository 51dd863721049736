import { EventType } from '../../formats/binlog/event-types.ts';
import { RowsFlag, type RowValues } from '../../formats/rows/rows-event.ts';
import type { ApplierStatement } from './applier-statement.ts';
import type { CarefulForm } from './careful-form.ts';
import {
  deleteIfPresentSql,
  deleteSql,
  isSearchedBySpatialIndex,
  mayDeleteBySql,
  plainColumnsOf,
  takeFirstPlaceSql,
} from './delete-by-sql.ts';
import type { RowsHead } from './fed-table.ts';
import {
  identifyingColumns,
  mayInsertAgain,
  searchedKeyOf,
  withoutCollisions,
} from './hash-collisions.ts';
import { runsCascade, textAt } from './lost-keys.ts';
import {
  asLogged,
  eventOf,
  type ReadRows,
  type RowEvents,
  rowsBetweenPauses,
} from './row-events.ts';
import { isSameSettings, type RowSettings } from './settings/row-settings.ts';

/** The update of one row of an event. */
export interface RowUpdate {
  readonly row: number;
  readonly before: RowValues;
  readonly after: RowValues;
  /** The columns that keep whatever the applier's row has. */
  readonly kept: readonly number[];
  /** For the event that searches for the row. */
  readonly position: number;
}

/** Writes changes of rows in a form in which the applier finds and stores just those rows. Pure. */
export class RowWriter {
  readonly #statement: ApplierStatement;
  readonly #sql: CarefulForm['sql'];

  constructor(statement: ApplierStatement, sql: CarefulForm['sql']) {
    this.#statement = statement;
    this.#sql = sql;
  }

  /** Whether SQL searches for the rows of such an event, one by one. */
  searchesBySql({ type, table }: RowsHead): boolean {
    if (this.#sql === 'never' || type === EventType.writeRows) return false;
    if (isSearchedBySpatialIndex(table)) return true;
    return this.#sql === 'always' && table.definition?.key.length === 0 && mayDeleteBySql(table);
  }

  /** Whether a row cannot go to `together`. */
  needsOwnEvent(sent: ReadRows, row: number): boolean {
    const { type, table, rows } = sent;
    if (needsTwoSettings(sent, row)) return true;
    if (type !== EventType.updateRows) return false;
    const key = table.definition?.key ?? [];
    // The generated columns are stored afterwards, by the key that the row has then.
    if (sent.mayMiscompute && key.length > 0)
      return textAt(rows.values(row, 0), key) !== textAt(rows.values(row, 1), key);
    // Children must follow the keys in the order in which those changed.
    const mayCascade = key.length === 0 && table.cascadingKeys.length > 0;
    return mayCascade && runsCascade(sent, rows.values(row, 0), rows.values(row, 1));
  }

  /** Writes these rows with their logged values. They have the same settings. */
  *together(sent: ReadRows, first: number, end: number): RowEvents {
    if (first === end) return;
    const { type, table, rows, flags } = sent;
    const mayCollide = type === EventType.updateRows && table.risksCollisions;
    if (mayCollide && mayInsertAgain(table)) {
      const unchecked = withoutChecks(sent);
      yield* this.#statement.open(unchecked.flags, settingsOf(sent, first));
      return yield* withoutCollisions(unchecked, first, end);
    }
    if (mayCollide) sent.guessed.addRows(rows, first, end);
    yield* this.#statement.open(flags, settingsOf(sent, first));
    yield asLogged(sent, first, end);
    if (!sent.mayMiscompute || sent.type === EventType.deleteRows) return;
    for (let row = first; row < end; row += 1) {
      if ((row - first) % rowsBetweenPauses === rowsBetweenPauses - 1) yield 'pause';
      yield* this.#storeGenerated(sent, rows.values(row, rows.imagesPerRow - 1));
    }
  }

  *update(sent: ReadRows, update: RowUpdate): RowEvents {
    const { row, before, after, kept, position } = update;
    const { table } = sent;
    const unchecked = withoutChecks(sent);
    const needsTwo = needsTwoSettings(sent, row);
    const isDirect = searchedKeyOf(table)?.every((at) => before[at] !== null) === true;
    const mayCollide = table.risksCollisions && !isDirect;
    const isBySql = this.searchesBySql(sent);
    const mayReplace = needsTwo || ((mayCollide || isBySql) && mayInsertAgain(table));
    if (mayReplace && !runsCascade(sent, before, after)) {
      yield* this.delete(unchecked, row, before, position);
      return yield* this.insert(unchecked, row, after);
    }
    if (needsTwo) {
      // The update must stay one, for its cascade. So the row is first stored under its settings.
      yield* this.delete(unchecked, row, before, position);
      yield* this.insert(unchecked, row, before);
    }
    const identifying = mayCollide ? identifyingColumns(table, before) : null;
    if (mayCollide && identifying === null)
      for (const one of [before, after]) sent.guessed.add(one);
    const searched = identifying ?? (yield* this.#prepareSearch(sent, before));
    const written = [...after.keys()].filter((at) => !kept.includes(at));
    yield* this.#statement.open(sent.flags, settingsOf(sent, row));
    const images = [[before, searched] as const, [after, written] as const];
    yield eventOf(sent, EventType.updateRows, images, position);
    if (sent.mayMiscompute) yield* this.#storeGenerated(sent, after);
  }

  *delete(sent: ReadRows, row: number, values: RowValues, position: number): RowEvents {
    const { table, flags } = sent;
    if (this.searchesBySql(sent) && mayDeleteBySql(table))
      return yield* this.#statement.runSql(deleteSql(table, values), flags);
    const searched = yield* this.#prepareSearch(sent, values);
    yield* this.#statement.open(flags, sent.settings?.[row]?.before ?? null);
    yield eventOf(sent, EventType.deleteRows, [[values, searched]], position);
  }

  /** Whether `deleteIfPresent` can be used for such an event. */
  mayDeleteIfPresent({ type, table }: RowsHead): boolean {
    return type === EventType.deleteRows && this.#sql !== 'never' && mayDeleteBySql(table);
  }

  /** `nulled`: the columns that a cascade can have set to NULL. */
  *deleteIfPresent(head: RowsHead, values: RowValues, nulled: readonly number[]): RowEvents {
    yield* this.#statement.runSql([deleteIfPresentSql(head.table, values, nulled)], head.flags);
  }

  /** Inserts without a check of foreign keys. */
  *insert(read: ReadRows, row: number, values: RowValues): RowEvents {
    const sent = withoutChecks(read);
    yield* this.#statement.open(sent.flags, settingsOf(sent, row));
    yield eventOf(sent, EventType.writeRows, [[values]]);
    if (sent.mayMiscompute) yield* this.#storeGenerated(sent, values);
  }

  /** Returns the columns by which an event must then search for this row. */
  *#prepareSearch(sent: ReadRows, values: RowValues): Generator<Uint8Array, readonly number[]> {
    const { table, flags } = sent;
    if (!this.searchesBySql(sent) || !isSearchedBySpatialIndex(table)) return [...values.keys()];
    yield* this.#statement.runSql(takeFirstPlaceSql(table, values), flags);
    return plainColumnsOf(table);
  }

  /**
   * An applier keeps the logged value of a generated column if the new image lacks the columns that
   * it reads, but only in the first row of an event. A column can read the ones before it.
   */
  *#storeGenerated(sent: ReadRows, values: RowValues): RowEvents {
    const { computed } = sent.table;
    if (!computed?.storable.length) return;
    const searched = [...values.keys()].filter((at) => !computed.blobInputs.includes(at));
    for (const at of computed.storable)
      yield eventOf(sent, EventType.updateRows, [
        [values, searched],
        [values, [at]],
      ]);
  }
}

export function settingsOf({ settings }: ReadRows, row: number): RowSettings | null {
  return settings?.[row]?.after ?? null;
}

/** A row was stored in one time zone, say, and is now updated in another. */
function needsTwoSettings(sent: ReadRows, row: number): boolean {
  const before = sent.settings?.[row]?.before ?? null;
  return !isSameSettings(before, settingsOf(sent, row));
}

function withoutChecks(sent: ReadRows): ReadRows {
  return { ...sent, flags: sent.flags | RowsFlag.noForeignKeyChecks };
}
