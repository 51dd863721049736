import { EventType } from '../../formats/binlog/event-types.ts';
import {
  type EventRows,
  encodeImage,
  oneImageHead,
  RowsFlag,
  type RowValues,
} from '../../formats/rows/rows-event.ts';
import {
  imagesOf,
  type KeyedRows,
  type RowFate,
  StaleRows,
} from '../../formats/rows/stale-rows.ts';
import { isUnique } from './applied-table.ts';
import {
  endOfStatement,
  literalFlags,
  queryOf,
  rowsEvent,
  settingsEvent,
  sqlEvent,
} from './built-events.ts';
import { type CarefulChoices, type CarefulForm, ordinaryPosition } from './careful-form.ts';
import {
  deleteSql,
  isSearchedBySpatialIndex,
  mayDeleteBySql,
  maySplitUpdate,
  oneRowDeletedSql,
} from './delete-by-sql.ts';
import type { FedTable, RowsHead } from './fed-table.ts';
import { risksCollision } from './hash-collisions.ts';
import { cascadesInItself, isChild, LostKeys, linksOf, textAt } from './lost-keys.ts';
import type { GuessedRows } from './row-guess.ts';
import { isUnordered, orderOf } from './row-order.ts';
import {
  type ImageSettings,
  isSameSettings,
  loggedSettingsOf,
  type RowSettings,
} from './settings/row-settings.ts';
import { type PossibleCascade, possibleCascade, UnloggedCascades } from './unlogged-cascades.ts';

/** A row event of the log, with its rows. */
export interface ReadRows extends RowsHead {
  readonly event: Buffer;
  readonly rows: EventRows;
  /** What each row needs; null if any settings will do. */
  readonly settings: readonly ImageSettings[] | null;
  /** Gets the rows whose result has to be compared with the source's. */
  readonly guessed: GuessedRows;
}

/** A careful form, and where the rewriter records which further forms could help. */
export interface CarefulTry {
  readonly form: CarefulForm;
  readonly choices: CarefulChoices;
}

export interface RewriteForm {
  /** Null unless the applier has refused the transaction before. */
  readonly careful: CarefulTry | null;
  /** The transaction's GTID event announces statements. */
  readonly mayUseSql: boolean;
  /** Reading its rows has failed again and again. They are passed on, and compared afterwards. */
  readonly isUnread: boolean;
}

/** What is known about the statement whose events are passing. */
interface Statement {
  readonly tables: FedTable[];
  logged: StaleRows | null;
  unlogged: UnloggedCascades | null;
  lost: LostKeys | null;
  /** The tables from which it has deleted. Kept only in a careful form. */
  readonly deletedFrom: string[];
}

/** At a pause, the caller lets other work run: one event may have a million rows. */
type Events = Generator<Uint8Array | 'pause', void, void>;

const rowsBetweenPauses = 4096;

/**
 * Turns the table maps and row events of one transaction into events from which an applier stores
 * what the source stored. Pure.
 */
export class RowRewriter {
  readonly #begin: Buffer;
  readonly #careful: CarefulTry | null;
  readonly #mayUseSql: boolean;
  readonly #applierVersion: number;
  #statement: Statement = newStatement();
  /** Whether the applier has the table maps of the statement. */
  #isMapped = false;
  /** The flags with which the applier began the statement. */
  #checks = 0;
  /** The settings last sent to the applier. Before that, it may have any earlier time zone. */
  #settings: RowSettings | null = null;
  #position = ordinaryPosition;

  constructor(begin: Buffer, { careful, mayUseSql }: RewriteForm, applierVersion: number) {
    this.#applierVersion = applierVersion;
    this.#begin = begin;
    this.#careful = careful;
    this.#mayUseSql = mayUseSql;
  }

  /** Takes a table map, which is sent with the first rows. Returns what must be sent now. */
  map(table: FedTable): readonly Uint8Array[] {
    this.#statement.tables.push(table);
    this.#statement.unlogged = null;
    this.#statement.lost = null;
    return this.#isMapped ? [table.map] : [];
  }

  /** A statement has been sent, which brings settings of its own. */
  forgetSettings(): void {
    this.#settings = null;
  }

  tableOf(id: number): FedTable | null {
    return this.#statement.tables.find((table) => table.id === id) ?? null;
  }

  /** The flags that the applier gets. An insert never cascades, so its check can always go. */
  flagsFor({ type, flags }: Pick<RowsHead, 'type' | 'flags'>): number {
    const isCarefulInsert = this.#careful !== null && type === EventType.writeRows;
    return isCarefulInsert ? flags | RowsFlag.noForeignKeyChecks : literalFlags(flags);
  }

  /** Whether such an event should go through `rewrite`, and not through `pass`. */
  needsRows(head: RowsHead): boolean {
    const { table } = head;
    if (table.definition === null) return false;
    if (this.#careful !== null || table.computed !== null) return true;
    if (isUnordered(head) || this.#isBySql(head) || this.#lost(head).needs(head)) return true;
    return this.#logged(head)?.needs(keyed(head)) ?? this.#unlogged(head)?.needs(head) ?? false;
  }

  /** Returns what must precede an event that is sent unread, with the flags of `flagsFor`. */
  pass(head: RowsHead, settings: RowSettings | null): readonly Uint8Array[] {
    this.#statement.logged?.forget(head.table.id);
    this.#statement.unlogged?.record(head, false);
    this.#lost(head).takeUnread(head);
    const events = this.#open(this.flagsFor(head), settings);
    if (endsStatement(head)) {
      this.#isMapped = false;
      this.#statement = newStatement();
    }
    return events;
  }

  /** Keeps rows together in one event for as long as their order and settings allow it. */
  *rewrite(read: ReadRows): Events {
    const { rows } = read;
    const sent = { ...read, flags: this.flagsFor(read) & ~RowsFlag.endOfStatement };
    const fateOf = this.#fatesOf(read);
    const startsEvent = orderOf(sent, rows, this.#careful !== null);
    const cascade = this.#recordChoices(sent);
    const isRowByRow = cascade !== null || this.#isBySql(sent);
    let first = 0;
    for (let row = 0; row < rows.count; row += 1) {
      if (row % rowsBetweenPauses === rowsBetweenPauses - 1) yield 'pause';
      const fate = fateOf(row);
      if (isRowByRow || fate !== 'as-logged' || needsTwoSettings(sent, row)) {
        yield* this.#together(sent, first, row);
        yield* this.#alone(sent, row, fate, cascade);
        first = row + 1;
      } else if (
        startsEvent(row) ||
        !isSameSettings(settingsOf(sent, row), settingsOf(sent, first))
      ) {
        yield* this.#together(sent, first, row);
        first = row;
      }
    }
    yield* this.#together(sent, first, rows.count);
    if (endsStatement(read)) yield* this.endStatement();
  }

  /** Returns what must be sent after the last rows of a statement. */
  endStatement(): readonly Uint8Array[] {
    this.#statement = newStatement();
    return this.#close();
  }

  /** Reports each row that it leaves out or changes, and each for which that is in doubt. */
  #fatesOf(read: ReadRows): (row: number) => RowFate {
    const { type, rows, table, guessed } = read;
    const [logged, unlogged, lost] = [this.#logged(read), this.#unlogged(read), this.#lost(read)];
    const mayBeCascaded = (values: RowValues): boolean => lost.mayHaveReached(table, values);
    const event = { ...keyed(read), uniqueKeys: uniqueKeysOf(table), rows, mayBeCascaded };
    unlogged?.record(read, unlogged.needs(read));
    const [isLogged, isUnlogged] = [logged?.needs(event), unlogged?.needs(read)];
    // A key that was lost and is used again leaves open which parent a child has.
    const mayBeOpen = isUnlogged && type === EventType.updateRows;
    return (row) => {
      let fate: RowFate = 'as-logged';
      if (logged && isLogged) fate = logged.take(event, row);
      else if (unlogged && isUnlogged) fate = unlogged.take(table, rows, row);
      if (fate !== 'as-logged' || (mayBeOpen && mayBeCascaded(rows.values(row, 0)))) {
        guessed.addRows(rows, row, row + 1);
        for (const image of imagesOf(rows, row, fate)) guessed.add(image);
      }
      lost.take(read, rows, row);
      return fate;
    };
  }

  *#together(sent: ReadRows, first: number, end: number): Events {
    if (first === end) return;
    if (risksCollision(sent, sent.rows.count, this.#applierVersion))
      return yield* this.#insertThenDelete(sent, first, end);
    yield* this.#open(sent.flags, settingsOf(sent, first));
    yield this.#event(sent, sent.rows.bytes(first, end), ordinaryPosition);
  }

  /** The inserts come first, because a row may be updated twice. */
  *#insertThenDelete(sent: ReadRows, first: number, end: number): Events {
    const half = { ...sent, flags: sent.flags | RowsFlag.noForeignKeyChecks };
    const [before, after]: [Buffer[], Buffer[]] = [[], []];
    for (let from = first; from < end; from += rowsBetweenPauses) {
      if (from > first) yield 'pause';
      const to = Math.min(end, from + rowsBetweenPauses);
      before.push(sent.rows.images(from, to, 0));
      after.push(sent.rows.images(from, to, 1));
    }
    yield* this.#open(half.flags, settingsOf(sent, first));
    yield halfOfUpdate(half, EventType.writeRows, after);
    yield halfOfUpdate(half, EventType.deleteRows, before);
  }

  *#alone(sent: ReadRows, row: number, known: RowFate, cascade: PossibleCascade | null): Events {
    const { rows } = sent;
    if (cascade !== null) this.#position += 1;
    const position = cascade === null ? ordinaryPosition : this.#position;
    const hasMissed = cascade !== null && this.#careful?.form.missed.includes(position) === true;
    const fate = hasMissed ? cascade(rows.values(row, 0)) : known;
    const images = imagesOf(rows, row, fate);
    const [before, after] = images;
    if (hasMissed) sent.guessed.add(before);
    const half = after ? { ...sent, flags: sent.flags | RowsFlag.noForeignKeyChecks } : sent;
    const needsTwo = needsTwoSettings(sent, row);
    if (fate === 'gone' || this.#isBySql(sent) || (needsTwo && hasNoCascade(sent, row))) {
      if (fate !== 'gone') yield* this.#delete(half, row, before);
      if (after !== undefined) yield* this.#insert(half, row, after);
      return;
    }
    if (needsTwo) {
      // The update must stay one, for its cascade. So the row is first stored under its settings.
      yield* this.#delete(half, row, before);
      yield* this.#insert(half, row, before);
    }
    yield* this.#open(sent.flags, settingsOf(sent, row));
    const bytes = Buffer.concat(images.map((image) => encodeImage(rows.columns, image)));
    yield this.#event(sent, bytes, position);
  }

  *#delete(sent: ReadRows, row: number, values: RowValues): Events {
    if (this.#isBySql(sent)) {
      yield* this.#close();
      yield sqlEvent(this.#begin, deleteSql(sent.table, values), sent.flags);
      yield sqlEvent(this.#begin, oneRowDeletedSql, sent.flags);
      this.forgetSettings();
    } else {
      yield* this.#open(sent.flags, sent.settings?.[row]?.before ?? null);
      yield halfOfUpdate(sent, EventType.deleteRows, [encodeImage(sent.rows.columns, values)]);
    }
  }

  *#insert(sent: ReadRows, row: number, values: RowValues): Events {
    yield* this.#open(sent.flags, settingsOf(sent, row));
    yield halfOfUpdate(sent, EventType.writeRows, [encodeImage(sent.rows.columns, values)]);
  }

  #event({ event, rows, flags }: ReadRows, bytes: Buffer, position: number): Uint8Array {
    const changes = this.#careful === null ? { flags } : { flags, position };
    return rowsEvent(event, [rows.head, bytes], changes);
  }

  /** Returns what a cascade of this statement may have done to these rows, in a careful form. */
  #recordChoices(sent: RowsHead): PossibleCascade | null {
    if (this.#careful === null) return null;
    const { choices } = this.#careful;
    const { definition, computed } = sent.table;
    const isLinked = this.#unlogged(sent)?.needs(sent) === true;
    choices.mayHaveStaleRows ||= isLinked && sent.type === EventType.updateRows;
    choices.hasKeylessRows ||= mayDeleteBySql(sent);
    choices.hasHiddenValues ||= Boolean(computed?.hiddenIndexes.length);
    if (sent.type !== EventType.deleteRows || definition === null) return null;
    const { deletedFrom } = this.#statement;
    if (!deletedFrom.includes(definition.name)) deletedFrom.push(definition.name);
    return possibleCascade(definition, deletedFrom);
  }

  #isBySql(head: RowsHead): boolean {
    if (!this.#mayUseSql) return false;
    const isWanted = this.#careful?.form.sql === 'always' || isSearchedBySpatialIndex(head.table);
    return isWanted && mayDeleteBySql({ ...head, flags: this.flagsFor(head) });
  }

  #logged({ type, flags, table }: RowsHead): StaleRows | null {
    if ((flags & RowsFlag.hasCascadedRows) === 0 || !isChild(table)) return null;
    this.#statement.logged ??= new StaleRows();
    // A table is mapped twice if the statement changes it both by itself and by a cascade.
    const maps = this.#statement.tables.filter(({ id }) => id === table.id);
    // In a cycle of references, a delete cascades back to its own row, which is then logged twice.
    const mayMeetCycle = type === EventType.deleteRows && cascadesInItself(table);
    if (maps.length > 1 || mayMeetCycle) this.#statement.logged.watch(table.id);
    return this.#statement.logged;
  }

  /** Where cascades are logged, a key tells what has become of a child that has one. */
  #lost({ flags }: RowsHead): LostKeys {
    const isLogged = (flags & RowsFlag.hasCascadedRows) !== 0;
    this.#statement.lost ??= new LostKeys(
      linksOf(this.#statement.tables).filter(
        ({ child }) => !isLogged || child.definition?.key.length === 0,
      ),
    );
    return this.#statement.lost;
  }

  #unlogged({ flags }: RowsHead): UnloggedCascades | null {
    const { tables } = this.#statement;
    if ((flags & RowsFlag.hasCascadedRows) !== 0 || !tables.some(isChild)) return null;
    this.#statement.unlogged ??= new UnloggedCascades(
      tables,
      this.#careful?.form.assumesStale === true,
    );
    return this.#statement.unlogged;
  }

  /**
   * What the applier needs before rows with these flags and settings. It takes its checks from the
   * first event of a statement, although a trigger may turn them off for the second.
   */
  #open(flags: number, needed: RowSettings | null): readonly Uint8Array[] {
    const settings = needed ?? this.#loggedSettings();
    const checks = flags & ~RowsFlag.endOfStatement;
    const events = checks === this.#checks ? [] : [...this.#close()];
    this.#checks = checks;
    if (settings !== null && !isSameSettings(settings, this.#settings)) {
      events.push(...this.#close(), settingsEvent(this.#begin, settings));
      this.#settings = settings;
    }
    if (!this.#isMapped) for (const { map } of this.#statement.tables) events.push(map);
    this.#isMapped = true;
    return events;
  }

  /** A mode or locale that was found for one table must not stay in effect for the next. */
  #loggedSettings(): RowSettings | null {
    const sent = this.#settings;
    return sent && loggedSettingsOf(queryOf(this.#begin).statusVariables, sent.zone);
  }

  #close(): readonly Uint8Array[] {
    const events = this.#isMapped ? [endOfStatement(this.#begin)] : [];
    this.#isMapped = false;
    return events;
  }
}

function settingsOf({ settings }: ReadRows, row: number): RowSettings | null {
  return settings?.[row]?.after ?? null;
}

/** A row was stored in one time zone, say, and is now updated in another. */
function needsTwoSettings(sent: ReadRows, row: number): boolean {
  const before = sent.settings?.[row]?.before ?? null;
  return !isSameSettings(before, settingsOf(sent, row));
}

/** A foreign key refers to indexed columns, so an update of other columns cannot cascade. */
function hasNoCascade(sent: ReadRows, row: number): boolean {
  if (maySplitUpdate(sent)) return true;
  const { rows, table } = sent;
  const indexed = table.definition?.indexes.flatMap(({ columns }) => columns) ?? [];
  return textAt(rows.values(row, 0), indexed) === textAt(rows.values(row, 1), indexed);
}

function halfOfUpdate(
  { event, rows, flags }: ReadRows,
  type: number,
  images: readonly Buffer[],
): Buffer {
  const head = oneImageHead(rows.head, rows.columns.length);
  const changes = { type, flags, position: ordinaryPosition };
  return rowsEvent(event, [head, ...images], changes);
}

function newStatement(): Statement {
  return { tables: [], logged: null, unlogged: null, lost: null, deletedFrom: [] };
}

function endsStatement({ flags }: RowsHead): boolean {
  return (flags & RowsFlag.endOfStatement) !== 0;
}

function uniqueKeysOf({ definition }: FedTable): readonly (readonly number[])[] {
  const indexes = definition?.indexes.filter((one) => isUnique(one) && one.expression === null);
  return indexes?.map(({ columns }) => columns) ?? [];
}

function keyed({ type, flags, table }: RowsHead): Omit<KeyedRows, 'mayBeCascaded' | 'rows'> {
  return { type, flags, tableId: table.id, key: table.definition?.key ?? [] };
}
