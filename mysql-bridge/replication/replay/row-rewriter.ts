import { EventType } from '../../formats/binlog/event-types.ts';
import { RowsFlag, type RowValues } from '../../formats/rows/rows-event.ts';
import {
  imagesOf,
  type KeyedRows,
  type RowFate,
  StaleRows,
} from '../../formats/rows/stale-rows.ts';
import { changesRows, isUnique } from './applied-table.ts';
import { ApplierStatement } from './applier-statement.ts';
import { literalFlags } from './built-events.ts';
import { type CarefulChoices, type CarefulForm, ordinaryPosition } from './careful-form.ts';
import { mayDeleteBySql } from './delete-by-sql.ts';
import type { FedTable, RowsHead } from './fed-table.ts';
import { cascadesInItself, isChild, LostKeys, linksOf, textAt } from './lost-keys.ts';
import { type ReadRows, type RowEvents, rowsBetweenPauses } from './row-events.ts';
import { isUnordered, orderOf } from './row-order.ts';
import { RowWriter, settingsOf } from './row-writer.ts';
import { isSameSettings, type RowSettings } from './settings/row-settings.ts';
import {
  fatesAfter,
  type PossibleCascade,
  possibleCascade,
  UnloggedCascades,
} from './unlogged-cascades.ts';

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

/** What is known about the cascades of the statement whose events are passing. */
interface Cascades {
  logged: StaleRows | null;
  unlogged: UnloggedCascades | null;
  lost: LostKeys | null;
  /** The names of the tables from which it has deleted, and of those that it has updated. */
  readonly deletedFrom: Set<string>;
  readonly updated: Set<string>;
}

/**
 * Turns the table maps and row events of one transaction into events from which an applier stores
 * what the source stored. It finds out what really happened to each row, and where an event must be
 * split. Pure.
 */
export class RowRewriter {
  readonly #careful: CarefulTry | null;
  readonly #statement: ApplierStatement;
  readonly #writer: RowWriter;
  #cascades: Cascades = noCascades();
  #position = ordinaryPosition;

  constructor(begin: Buffer, { careful, mayUseSql }: RewriteForm) {
    this.#careful = careful;
    this.#statement = new ApplierStatement(begin);
    const sql = mayUseSql ? (careful?.form.sql ?? 'where-needed') : 'never';
    this.#writer = new RowWriter(this.#statement, sql);
  }

  /** Takes a table map, which is sent with the first rows. Returns what must be sent now. */
  map(table: FedTable): readonly Uint8Array[] {
    this.#cascades.unlogged = null;
    this.#cascades.lost = null;
    return this.#statement.map(table);
  }

  /** A statement has been sent, which brings settings of its own. */
  forgetSettings(): void {
    this.#statement.forgetSettings();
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
    if (isUnordered(head) || this.#writer.searchesBySql(head)) return true;
    if (this.#mayBeginStale(head) || this.#lost(head).needs(head)) return true;
    return this.#logged(head)?.needs(keyed(head)) ?? this.#unlogged(head)?.needs(head) ?? false;
  }

  /** Returns what must precede an event that is sent unread, with the flags of `flagsFor`. */
  pass(head: RowsHead, settings: RowSettings | null): readonly Uint8Array[] {
    this.#cascades.logged?.forget(head.table.id);
    this.#unlogged(head)?.record(head, false);
    this.#lost(head).takeUnread(head);
    this.#recordChange(head);
    const events = this.#statement.open(this.flagsFor(head), settings);
    // The event ends the applier's statement by itself.
    if (endsStatement(head)) this.endStatement();
    return events;
  }

  /** Keeps rows together in one event for as long as their order and settings allow it. */
  *rewrite(read: ReadRows): RowEvents {
    const { rows } = read;
    const sent = { ...read, flags: this.flagsFor(read) & ~RowsFlag.endOfStatement };
    const fateOf = this.#fatesOf(read);
    const startsEvent = orderOf(sent, rows, this.#careful !== null);
    const alone = this.#aloneOf(sent);
    let first = 0;
    for (let row = 0; row < rows.count; row += 1) {
      if (row % rowsBetweenPauses === rowsBetweenPauses - 1) yield 'pause';
      const own = alone(row, fateOf(row));
      if (own !== null) {
        yield* this.#writer.together(sent, first, row);
        yield* own;
        first = row + 1;
      } else if (
        startsEvent(row) ||
        !isSameSettings(settingsOf(sent, row), settingsOf(sent, first))
      ) {
        yield* this.#writer.together(sent, first, row);
        first = row;
      }
    }
    yield* this.#writer.together(sent, first, rows.count);
    if (endsStatement(read)) yield* this.endStatement();
  }

  /** Returns what must be sent after the last rows of a statement. */
  endStatement(): readonly Uint8Array[] {
    this.#cascades = noCascades();
    return this.#statement.end();
  }

  /** Reports each row that it leaves out or changes, and each for which that is in doubt. */
  #fatesOf(read: ReadRows): (row: number) => RowFate {
    const { type, rows, table, guessed } = read;
    const [logged, unlogged, lost] = [this.#logged(read), this.#unlogged(read), this.#lost(read)];
    const mayBeCascaded = (values: RowValues): boolean => lost.mayHaveReached(table, values);
    const event = { ...keyed(read), uniqueKeys: uniqueKeysOf(table), rows, mayBeCascaded };
    unlogged?.record(read, unlogged.needs(read));
    const [isLogged, isUnlogged] = [logged?.needs(event), unlogged?.needs(read)];
    const isKeyless = event.key.length === 0;
    // A key that was lost and is used again leaves open which of two such rows is meant.
    const mayBeOpen = isKeyless && type !== EventType.writeRows && this.#followsUpdate(read);
    return (row) => {
      let fate: RowFate = 'as-logged';
      if (logged && isLogged) fate = logged.take(event, row);
      else if (unlogged && isUnlogged) fate = unlogged.take(table, rows, row);
      const isInferred = isKeyless ? fate !== 'as-logged' : fate === 'gone';
      if (isInferred || (mayBeOpen && row === 0 && mayBeCascaded(rows.values(row, 0)))) {
        guessed.addRows(rows, row, row + 1);
        for (const image of imagesOf(rows, row, fate)) guessed.add(image);
      }
      lost.take(read, rows, row);
      return fate;
    };
  }

  /** Gives the events for a row that cannot stay with its neighbours; null for any other row. */
  #aloneOf(sent: ReadRows): (row: number, fate: RowFate) => RowEvents | null {
    const mayBeginStale = this.#mayBeginStale(sent);
    this.#recordChange(sent);
    const cascade = this.#recordChoices(sent);
    const isRowByRow = this.#writer.searchesBySql(sent);
    // The row of a parent ends an event, so a cascade without one is needed to reach a later row.
    const mayMissLaterRows = cascadesInItself(sent.table) || this.#isMappedTwice(sent.table);
    return (row, fate) => {
      if (cascade !== null && (row === 0 || mayMissLaterRows))
        return this.#maybeMissing(sent, row, fate, cascade);
      const isStale = fate !== 'as-logged' || (row === 0 && mayBeginStale);
      const isAlone = isStale || isRowByRow || this.#writer.needsOwnEvent(sent, row);
      return isAlone ? this.#alone(sent, row, fate, ordinaryPosition) : null;
    };
  }

  /** Gives the row a position of its own, so that the applier's error can name it. */
  *#maybeMissing(sent: ReadRows, row: number, known: RowFate, cascade: PossibleCascade): RowEvents {
    const { missed = [] } = this.#careful?.form ?? {};
    this.#position += 1;
    if (missed.length > 0 && known !== 'gone' && this.#writer.mayDeleteIfPresent(sent))
      return yield* this.#writer.deleteIfPresent(
        sent,
        imagesOf(sent.rows, row, known)[0],
        cascade.nulled.flat(),
      );
    const misses = missed.filter((position) => position === this.#position).length;
    const fate = [known, ...fatesAfter(cascade, sent.rows.values(row, 0))][misses];
    // The row is really missing, and the next error must not lead here again.
    if (fate === undefined) return yield* this.#alone(sent, row, known, ordinaryPosition);
    for (const image of imagesOf(sent.rows, row, fate)) sent.guessed.add(image);
    yield* this.#alone(sent, row, fate, this.#position);
  }

  *#alone(sent: ReadRows, row: number, fate: RowFate, position: number): RowEvents {
    const [before, after] = imagesOf(sent.rows, row, fate);
    if (fate === 'gone') {
      if (after !== undefined) yield* this.#writer.insert(sent, row, after);
    } else if (after === undefined) yield* this.#writer.delete(sent, row, before, position);
    else {
      const kept = keptColumns(sent.table, before, after);
      yield* this.#writer.update(sent, { row, before, after, kept, position });
    }
  }

  /** Whether a cascade can have changed the first row of this update after it was read. */
  #mayBeginStale(head: RowsHead): boolean {
    const { type, table } = head;
    if (type !== EventType.updateRows || !table.definition?.key.length) return false;
    return isChild(table) && (this.#cascades.deletedFrom.size > 0 || this.#followsUpdate(head));
  }

  /** Whether the statement has updated another table, which can cascade to this one. */
  #followsUpdate({ table: { definition } }: RowsHead): boolean {
    const mayFollow = definition?.foreignKeys.some(changesRows) === true;
    return mayFollow && this.#cascades.updated.values().some((name) => name !== definition.name);
  }

  #recordChange({ type, table }: RowsHead): void {
    const { deletedFrom, updated } = this.#cascades;
    if (table.definition === null || type === EventType.writeRows) return;
    (type === EventType.deleteRows ? deletedFrom : updated).add(table.definition.name);
    // UPDATE IGNORE can leave the cascade of a parent that it then does not change.
    if (this.#isMappedTwice(table))
      for (const { parent } of table.definition.foreignKeys) updated.add(parent);
  }

  /** A table is mapped twice if the statement changes it both by itself and by a logged cascade. */
  #isMappedTwice({ id }: FedTable): boolean {
    return this.#statement.tables.filter((table) => table.id === id).length > 1;
  }

  /** Returns what a cascade of this statement may have done to these rows, in a careful form. */
  #recordChoices(sent: RowsHead): PossibleCascade | null {
    const { definition, computed } = sent.table;
    if (this.#careful === null || definition === null) return null;
    const { choices } = this.#careful;
    choices.hasHiddenValues ||= Boolean(computed?.hiddenIndexes.length);
    if (sent.type === EventType.writeRows) return null;
    const isKeyless = definition.key.length === 0;
    choices.mayHaveStaleRows ||= isKeyless && this.#followsUpdate(sent);
    choices.hasKeylessRows ||= isKeyless && mayDeleteBySql(sent.table);
    return possibleCascade(definition, this.#cascades);
  }

  #logged({ type, flags, table }: RowsHead): StaleRows | null {
    if ((flags & RowsFlag.hasCascadedRows) === 0 || !isChild(table)) return null;
    this.#cascades.logged ??= new StaleRows(this.#careful?.form.assumesStale);
    // In a cycle of references, a delete cascades back to its own row, which is then logged twice.
    const mayMeetCycle = type === EventType.deleteRows && cascadesInItself(table);
    if (this.#isMappedTwice(table) || mayMeetCycle) this.#cascades.logged.watch(table.id);
    return this.#cascades.logged;
  }

  /** Where cascades are logged, a key tells what has become of a child that has one. */
  #lost({ flags }: RowsHead): LostKeys {
    const isLogged = (flags & RowsFlag.hasCascadedRows) !== 0;
    this.#cascades.lost ??= new LostKeys(
      linksOf(this.#statement.tables).filter(
        ({ child }) => !isLogged || child.definition?.key.length === 0,
      ),
    );
    return this.#cascades.lost;
  }

  #unlogged({ flags }: RowsHead): UnloggedCascades | null {
    const { tables } = this.#statement;
    if ((flags & RowsFlag.hasCascadedRows) !== 0 || !tables.some(isChild)) return null;
    this.#cascades.unlogged ??= new UnloggedCascades(
      tables,
      this.#careful?.form.assumesStale === true,
    );
    return this.#cascades.unlogged;
  }
}

/**
 * InnoDB writes only the columns that an update changes, so a foreign key keeps what a cascade has
 * given it since the row was read. An event without those columns does the same.
 */
function keptColumns({ definition }: FedTable, before: RowValues, after: RowValues): number[] {
  if (definition === null || definition.key.length === 0) return [];
  return definition.foreignKeys
    .filter(changesRows)
    .flatMap(({ columns }) => columns)
    .filter((at) => textAt(before, [at]) === textAt(after, [at]));
}

function noCascades(): Cascades {
  return { logged: null, unlogged: null, lost: null, deletedFrom: new Set(), updated: new Set() };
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
