import { quoteName } from '../../../base/quote-name.ts';
import { decodeEvent } from '../../formats/binlog/event-codec.ts';
import { parseAppliedTable } from './applied-table.ts';
import { queryOf, withZone } from './built-events.ts';
import type { FedTable } from './fed-table.ts';
import { computedValuesOf } from './settings/computed-values.ts';
import { loggedZoneOf } from './settings/row-settings.ts';
import type { SettingsQuestion } from './settings/settings-finder.ts';
import { prepareStatement } from './statements/prepare-statement.ts';

/**
 * A DDL or account statement that is not sent yet. `CREATE TABLE … SELECT` is prepared with its
 * table map, and it must bring the time zone for its rows, because no statement may follow it.
 */
export class HeldStatement {
  readonly #event: Buffer;
  readonly #gtidEvent: Buffer;
  #tableMap: Buffer | null = null;
  #zone: string | null = null;
  #created: Pick<SettingsQuestion, 'definition' | 'computed'> | null = null;

  constructor(event: Buffer, gtidEvent: Buffer) {
    this.#event = event;
    this.#gtidEvent = gtidEvent;
  }

  /** The new table, if its rows need a time zone that the statement does not name. */
  get createdWithoutZone(): Pick<SettingsQuestion, 'definition' | 'computed'> | null {
    return this.#created;
  }

  takeTableMap({ map, schema, columns }: FedTable): void {
    if (this.#tableMap !== null) return;
    this.#tableMap = map;
    const { statement, statusVariables } = queryOf(this.#event);
    // MySQL logs the statement as SHOW CREATE TABLE prints it.
    const definition = parseAppliedTable(quoteName(schema), statement);
    const isRead = definition.columns.length === columns.length;
    const computed = isRead ? computedValuesOf(definition) : null;
    if (computed !== null && loggedZoneOf(statusVariables) === null)
      this.#created = { definition, computed };
  }

  setZone(zone: string): void {
    this.#zone = zone;
  }

  prepared(applierVersion: number): Uint8Array {
    const { body } = decodeEvent(this.#gtidEvent);
    const sourceVersion = body.kind === 'gtid' ? body.immediateServerVersion : applierVersion;
    const event = this.#zone === null ? this.#event : withZone(this.#event, this.#zone);
    return prepareStatement(event, { sourceVersion, applierVersion, tableMap: this.#tableMap });
  }
}
