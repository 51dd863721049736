import { decodeEventHeader } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { RowsFlag } from '../../../mysql-bridge/formats/rows/rows-event.ts';
import {
  endOfStatement,
  queryOf,
  rowsFlagsOf,
  typeOf,
} from '../../../mysql-bridge/replication/replay/built-events.ts';
import { ordinaryPosition } from '../../../mysql-bridge/replication/replay/careful-form.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import { wireText } from '../cluster-connection.ts';
import { rowSessionSql } from './session-sql.ts';

/** One statement. The answer to BINLOG would not announce the results of further ones. */
export interface RowCommand {
  readonly sql: string;
  /** The position of its only row event, if a careful form must know when that one is refused. */
  readonly position: number;
}

export function binlogSql(events: readonly Uint8Array[]): string {
  return `BINLOG '${Buffer.concat(events).toString('base64')}'`;
}

/**
 * Turns events that were prepared for a replica into SQL for a client. Consecutive row events
 * become one BINLOG statement, also across the statements and transactions of the source. Pure.
 */
export class RowStatements {
  readonly #isCareful: boolean;
  readonly #commands: RowCommand[] = [];
  #bytes = 0;
  /** The events of the next BINLOG statement. */
  #events: Buffer[] = [];
  /** The table maps of the source's current statement, and how many of them `#events` has. */
  #maps: Buffer[] = [];
  #mapped = 0;
  #sessionSql = '';

  constructor(isCareful: boolean) {
    this.#isCareful = isCareful;
  }

  /** The size of what `take` would return, roughly. */
  get bytes(): number {
    return this.#bytes;
  }

  addEvent(event: Buffer): void {
    this.#bytes += event.length;
    if (typeOf(event) === EventType.tableMap) this.#maps.push(event);
    else if (typeOf(event) === EventType.query) this.#addQuery(event);
    else this.#addRows(event);
  }

  addSql(sql: string): void {
    this.#endBinlogStatement();
    this.#bytes += sql.length;
    this.#commands.push({ sql, position: ordinaryPosition });
  }

  /** Removes everything that was added. That may be in the middle of a statement of the source. */
  take(): readonly RowCommand[] {
    this.#endBinlogStatement();
    this.#bytes = 0;
    return this.#commands.splice(0);
  }

  #addRows(event: Buffer): void {
    const position = this.#isCareful ? decodeEventHeader(event).logPos : ordinaryPosition;
    // The error of a BINLOG statement does not say which of its events was refused.
    if (position !== ordinaryPosition) this.#endBinlogStatement();
    this.#events.push(...this.#maps.slice(this.#mapped), event);
    if ((rowsFlagsOf(event) & RowsFlag.endOfStatement) !== 0) this.#maps = [];
    this.#mapped = this.#maps.length;
    if (position !== ordinaryPosition) this.#endBinlogStatement(position);
  }

  /** The rewriter's savepoints only carry settings. */
  #addQuery(event: Buffer): void {
    const { statement, statusVariables } = queryOf(event);
    const sql = wireText(statement);
    if (/^(?:BEGIN|XA)/.test(sql)) return;
    const sessionSql = rowSessionSql(statusVariables, loggedZoneOf(statusVariables));
    if (sessionSql !== this.#sessionSql) this.addSql(sessionSql);
    this.#sessionSql = sessionSql;
    if (!sql.startsWith('SAVEPOINT')) this.addSql(sql);
  }

  /** The server forgets its table maps here, so later rows get them again. */
  #endBinlogStatement(position = ordinaryPosition): void {
    const last = this.#events.at(-1);
    if (last === undefined) return;
    if (this.#mapped > 0) this.#events.push(endOfStatement(last));
    this.#commands.push({ sql: binlogSql(this.#events), position });
    this.#events = [];
    this.#mapped = 0;
  }
}
