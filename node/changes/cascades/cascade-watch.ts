import { cutText } from '../../../base/cut-text.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid, type Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import {
  EventRows,
  RowsFlag,
  rowsFlagsAt,
  valuesText,
} from '../../../mysql-bridge/formats/rows/rows-event.ts';
import type { TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';
import { nameOf } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { MissingChanges } from '../missing-changes.ts';
import type { TableChoice } from '../table-choice.ts';
import type { CascadePaths, ParentChange } from './cascade-paths.ts';

/** The foreign keys of the primary, at a point that may be ahead of the stream. */
export interface KnownKeys {
  readonly paths: CascadePaths;
  readonly point: GtidSet;
  /**
   * The chosen tables that may have had other keys before a statement that the stream has yet to
   * pass. Each name has the last such statement.
   */
  readonly doubts: ReadonlyMap<string, Gtid>;
  /** The chosen tables that a statement before `point` creates, which had no rows until then. */
  readonly births: ReadonlyMap<string, Gtid>;
}

/** A delete or an update. */
export interface ParentEvent {
  readonly id: Gtid;
  /** The transactions before it. */
  readonly seen: GtidSet;
  readonly type: number;
  readonly map: TableMap;
  /** The event without its header and checksum. Null if it was too large to be kept. */
  readonly body: Buffer | null;
}

const tableFlagsAt = 6;
/** In a table map: a foreign key refers to the table. */
const isReferencedFlag = 2;
const listedCharactersMax = 1000;
const warnedMax = 1000;

/** Whether such a row event can have made MySQL change other rows without logging them. */
export function mayHideCascade(type: number, body: Buffer, tableMap: Buffer): boolean {
  return type !== EventType.writeRows && isReferenced(tableMap) && !logsCascades(body);
}

/** In a cycle of references, a delete cascades back to its own row, which is then logged twice. */
export function mayMeetCycle(type: number, body: Buffer, tableMap: Buffer): boolean {
  return type === EventType.deleteRows && isReferenced(tableMap) && logsCascades(body);
}

function isReferenced(tableMap: Buffer): boolean {
  return (tableMap.readUInt16LE(tableFlagsAt) & isReferencedFlag) !== 0;
}

function logsCascades(body: Buffer): boolean {
  return (body.readUInt16LE(rowsFlagsAt) & RowsFlag.hasCascadedRows) !== 0;
}

/** False only if the statement certainly leaves all foreign keys, and the names in them, alone. */
export function mayChangeKeys(statement: Uint8Array): boolean {
  return /references|drop|rename|change/i.test(Buffer.from(statement).toString('latin1'));
}

/**
 * Before version 9.6, MySQL logs no rows that a foreign key changes. This finds the transactions
 * in which that can have happened to a chosen table.
 */
export class CascadeWatch {
  /** Null until they are needed. `unreadable`: the stream has no account that sees all keys. */
  keys: KnownKeys | 'unreadable' | null = null;
  /** Whether the keys were needed, and have not arrived. */
  isWaiting = false;
  readonly #missing: MissingChanges;
  readonly #warned = new Set<string>();

  constructor(missing: MissingChanges) {
    this.#missing = missing;
  }

  takeStatement(id: Gtid, statement: Uint8Array): void {
    const { keys } = this;
    if (keys === null || keys === 'unreadable' || keys.point.has(id)) return;
    if (mayChangeKeys(statement)) this.keys = null;
  }

  /** The positions of the unique keys by which the rows of a table refer to each other. */
  ownKeysOf(map: TableMap): readonly (readonly number[])[] {
    if (this.keys === null || this.keys === 'unreadable') return [];
    const names = map.columns.map(({ name }) => name?.toLowerCase());
    return this.keys.paths
      .ownTargets(map)
      .map((columns) => columns.map((name) => names.indexOf(name)))
      .filter((positions) => !positions.includes(-1));
  }

  /** Takes the events for which `mayHideCascade` holds. Throws CHANGES_ROWS_REMOVED. */
  takeRows(event: ParentEvent, choice: TableChoice): void {
    const { keys } = this;
    const change = changeOf(event);
    if (change === null) return;
    if (keys === null || keys === 'unreadable') {
      const reason = '. Only with the account administrator can the stream tell which tables';
      this.#report(event.id, ['the chosen tables'], reason);
      return;
    }
    const reached = keys.paths
      .reachedFrom(event.map, change)
      .filter(({ schema, name }) => choice.has(schema, name))
      .filter((table) => {
        const birth = keys.births.get(nameOf(table));
        return birth === undefined || event.seen.has(birth);
      });
    const doubtful = [...keys.doubts].flatMap(([name, until]) =>
      event.seen.has(until) ? [] : name,
    );
    const reason = reached.length > 0 ? '' : '. A later statement may have removed that key';
    this.#report(event.id, [...reached.map(nameOf), ...doubtful], reason);
  }

  #report(id: Gtid, tables: readonly string[], reason: string): void {
    const names = [...new Set(tables)].filter((name) => !this.#warned.has(name));
    if (names.length === 0) return;
    const all = names.join(', ');
    const list = all.length > listedCharactersMax ? `${cutText(all, listedCharactersMax)}…` : all;
    const problem = `transaction ${formatGtid(id)}: a foreign key may have deleted or changed rows of ${list}, and MySQL logs such rows only from version 9.6 on${reason}`;
    const advice = 'Start with a new initial copy';
    this.#missing.report({ code: 'CHANGES_ROWS_REMOVED', problem, advice });
    if (this.#warned.size > warnedMax) this.#warned.clear();
    for (const name of names) this.#warned.add(name);
  }
}

/** Null if foreign key checks were off, so that nothing has cascaded. */
function changeOf({ type, map: { columns }, body }: ParentEvent): ParentChange | null {
  const isDelete = type === EventType.deleteRows;
  if (body === null) return isDelete ? 'delete' : () => true;
  let parsed: EventRows | undefined;
  const rows = (): EventRows => (parsed ??= new EventRows(body, columns, isDelete ? 1 : 2));
  // An event has the flags of its first row only, and a trigger or function can change the setting.
  const isUnchecked = (body.readUInt16LE(rowsFlagsAt) & RowsFlag.noForeignKeyChecks) !== 0;
  if (isUnchecked && rows().count === 1) return null;
  if (isDelete) return 'delete';
  return (column) => {
    const at = columns.findIndex(({ name }) => name?.toLowerCase() === column);
    const textOf = (row: number, image: number): string =>
      valuesText(
        rows()
          .values(row, image)
          .slice(at, at + 1),
      );
    for (let row = 0; row < rows().count; row += 1)
      if (at === -1 || textOf(row, 0) !== textOf(row, 1)) return true;
    return false;
  };
}
