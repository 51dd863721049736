import { RowsFlag } from '../../formats/rows/rows-event.ts';
import { endOfStatement, queryOf, settingsEvent, sqlEvent } from './built-events.ts';
import type { FedTable } from './fed-table.ts';
import { isSameSettings, loggedSettingsOf, type RowSettings } from './settings/row-settings.ts';

/**
 * The statement that an applier is in: its table maps, checks and settings. A statement of the
 * source becomes several where these must change. Each method returns the events to send. Pure.
 */
export class ApplierStatement {
  readonly #begin: Buffer;
  #tables: FedTable[] = [];
  /** Whether the applier has the table maps. */
  #isMapped = false;
  /** The flags with which the applier began the statement. */
  #checks = 0;
  /** The settings last sent to the applier. Before that, it may have any earlier time zone. */
  #settings: RowSettings | null = null;

  /** `begin` is the event BEGIN of the transaction. */
  constructor(begin: Buffer) {
    this.#begin = begin;
  }

  get tables(): readonly FedTable[] {
    return this.#tables;
  }

  /** Takes a table map, which is sent with the first rows. */
  map(table: FedTable): readonly Uint8Array[] {
    this.#tables.push(table);
    return this.#isMapped ? [table.map] : [];
  }

  /** A statement has been sent, which brings settings of its own. */
  forgetSettings(): void {
    this.#settings = null;
  }

  /**
   * What the applier needs before rows with these flags and settings. It takes its checks from the
   * first event of a statement, although a trigger may turn them off for the second.
   */
  open(flags: number, needed: RowSettings | null): readonly Uint8Array[] {
    const settings = needed ?? this.#loggedSettings();
    const checks = flags & ~RowsFlag.endOfStatement;
    const events = checks === this.#checks ? [] : [...this.#close()];
    this.#checks = checks;
    if (settings !== null && !isSameSettings(settings, this.#settings)) {
      events.push(...this.#close(), settingsEvent(this.#begin, settings));
      this.#settings = settings;
    }
    if (!this.#isMapped) for (const { map } of this.#tables) events.push(map);
    this.#isMapped = true;
    return events;
  }

  /** Runs statements of our own between rows with these flags. */
  runSql(statements: readonly string[], flags: number): readonly Uint8Array[] {
    this.forgetSettings();
    return [...this.#close(), ...statements.map((sql) => sqlEvent(this.#begin, sql, flags))];
  }

  /** Ends the statement of the source. */
  end(): readonly Uint8Array[] {
    this.#tables = [];
    return this.#close();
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
