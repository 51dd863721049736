import { BytesError, fromUtf8 } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import { decodeEvent } from '../binlog/event-codec.ts';
import { type EventHeader, eventHeaderBytes } from '../binlog/event-header.ts';
import { EventType } from '../binlog/event-types.ts';
import type { QueryEvent } from '../binlog/statement-events.ts';
import type { TableName } from '../compare/core/table-sql.ts';
import { EventRows, tableIdOf } from '../rows/rows-event.ts';
import type { FeedOutput } from '../source/event-feed.ts';
import type { ApplierCatalog } from './applier-catalog.ts';
import { bodyOf, gtidEventForSql, headWithFlags, queryOf, rowsFlagsOf } from './built-events.ts';
import type { RowsHead } from './fed-table.ts';
import { PassingEvent } from './passing-event.ts';
import { type RewriteForm, RowRewriter } from './row-rewriter.ts';
import {
  type ImageSettings,
  loggedSettingsOf,
  loggedZoneOf,
  type RowSettings,
} from './settings/row-settings.ts';
import type { SettingsFinder } from './settings/settings-finder.ts';
import { prepareStatement } from './statements/prepare-statement.ts';

/** What the transactions of one feed share. */
export interface FeedParts {
  readonly output: FeedOutput;
  readonly catalog: ApplierCatalog;
  readonly finder: SettingsFinder;
  readonly clock: Clock;
  readonly applierVersion: number;
  /** Asks for a comparison of this table with the other nodes, before its rows are sent. */
  readonly compare: (index: number, table: TableName) => Promise<void>;
}

/** Above `binlog_row_event_max_size`, an event has only one row, and is passed on unread. */
const readBytesMax = 17 * 1024 * 1024;
const readableRows: readonly number[] = [
  EventType.writeRows,
  EventType.updateRows,
  EventType.deleteRows,
];
const rowTypes: readonly number[] = [...readableRows, EventType.partialUpdateRows];
const gtidTypes: readonly number[] = [EventType.gtid, EventType.gtidTagged];
const noBegin = { statusVariables: new Uint8Array(), threadId: 0 };

/** Prepares the events of one transaction for an applier, and writes them. */
export class FedTransaction {
  readonly #parts: FeedParts;
  readonly #index: number;
  readonly #form: RewriteForm;
  readonly #compared: number[] = [];
  #gtidEvent: Buffer | null = null;
  /** Null before BEGIN. */
  #rewriter: RowRewriter | null = null;
  #begin: Pick<QueryEvent, 'statusVariables' | 'threadId'> = noBegin;
  /** BEGIN has all settings of the next row. That can be true only of the first row. */
  #areSettingsLogged = false;
  /** A statement waits for the next event, because `CREATE TABLE … SELECT` needs its table map. */
  #statement: Buffer | null = null;
  #hasStatement = false;

  constructor(parts: FeedParts, index: number, form: RewriteForm) {
    this.#parts = parts;
    this.#index = index;
    this.#form = form;
  }

  /** Whether the transaction may change the definition of a table. */
  get hasStatement(): boolean {
    return this.#hasStatement;
  }

  /** Whether an event must be given to `take` as a whole. `start` has its first bytes. */
  needsWhole({ type, eventSize }: EventHeader, start: Buffer): boolean {
    if (type === EventType.tableMap || gtidTypes.includes(type)) return true;
    if (eventSize > readBytesMax) return false;
    const head = readableRows.includes(type) ? this.#headOf(type, start) : null;
    return type === EventType.query || (head !== null && this.#rewriter?.needsRows(head) === true);
  }

  async take(header: EventHeader, event: Buffer): Promise<void> {
    const { type } = header;
    const { catalog } = this.#parts;
    this.sendStatement(type === EventType.tableMap ? event : null);
    if (type === EventType.query) this.#takeQuery(event);
    else if (readableRows.includes(type)) await this.#takeRows(header, event);
    else if (type === EventType.tableMap && this.#rewriter !== null) {
      const table = catalog.cached(event) ?? (await catalog.load(event));
      for (const map of this.#rewriter.map(table)) this.#send(map);
    } else if (gtidTypes.includes(type)) {
      this.#gtidEvent = event;
      this.#send(this.#form.mayUseSql ? gtidEventForSql(event) : event);
    } else this.#send(event);
  }

  /** Sends the first bytes of an event that is not read, and returns where the rest must go. */
  async pass({ type, eventSize }: EventHeader, start: Buffer): Promise<PassingEvent> {
    this.sendStatement(null);
    this.#hasStatement ||= type === EventType.query;
    const head = rowTypes.includes(type) ? this.#headOf(type, start) : null;
    let changed: Buffer | null = null;
    if (head !== null && this.#rewriter !== null) {
      const settings = await this.#unverifiedSettings(head);
      for (const event of this.#rewriter.pass(head, settings)) this.#send(event);
      const flags = this.#rewriter.flagsFor(head);
      changed = flags === head.flags ? null : headWithFlags(start, flags);
      this.#areSettingsLogged = false;
    }
    const passing = new PassingEvent(this.#parts.output, eventSize, changed !== null);
    if (changed !== null) passing.write(changed);
    passing.write(changed === null ? start : start.subarray(changed.length));
    return passing;
  }

  /** Sends the statement that waits, if there is one. */
  sendStatement(tableMap: Buffer | null): void {
    if (this.#statement === null) return;
    const { applierVersion } = this.#parts;
    const first = this.#gtidEvent && decodeEvent(this.#gtidEvent).body;
    const sourceVersion = first?.kind === 'gtid' ? first.immediateServerVersion : applierVersion;
    this.#send(prepareStatement(this.#statement, { sourceVersion, applierVersion, tableMap }));
    this.#statement = null;
  }

  #takeQuery(event: Buffer): void {
    const { statement, statusVariables, threadId } = queryOf(event);
    this.#rewriter?.forgetSettings();
    const words = fromUtf8(statement.subarray(0, 10));
    if (!/^(?:BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b/.test(words)) {
      this.#statement = event;
      this.#hasStatement = true;
      return;
    }
    if (this.#rewriter === null) {
      const zone = loggedZoneOf(statusVariables);
      if (zone !== null) this.#parts.finder.noteZone(threadId, zone);
      this.#begin = { statusVariables, threadId };
      this.#areSettingsLogged = zone !== null;
      this.#rewriter = new RowRewriter(event, this.#form);
    }
    this.#send(event);
  }

  async #takeRows(header: EventHeader, event: Buffer): Promise<void> {
    const { output } = this.#parts;
    const head = this.#headOf(header.type, event);
    const rows = head && rowsOf(head, event);
    if (head === null || rows === null || this.#rewriter === null) {
      await this.pass(header, event);
      return;
    }
    if (this.#form.careful !== null) await this.#compare(head);
    const settings = await this.#settingsOf(head, rows);
    this.#areSettingsLogged = false;
    for (const prepared of this.#rewriter.rewrite({ ...head, event, rows, settings })) {
      if (prepared === 'pause') await this.#pause();
      else this.#send(prepared);
      if (output.isFull()) await output.flush();
    }
  }

  async #settingsOf(head: RowsHead, rows: EventRows): Promise<readonly ImageSettings[] | null> {
    const { type, table } = head;
    const { definition, computed } = table;
    if (definition === null || computed === null) return null;
    const likely = await this.#likelySettings();
    const isLoneInsert = type === EventType.writeRows && rows.count === 1;
    if (this.#areSettingsLogged && isLoneInsert) return [{ before: likely, after: likely }];
    const { finder } = this.#parts;
    const question = { definition, computed, type, rows, likely, pause: () => this.#pause() };
    const { settings, isExact } = await finder.find(question);
    if (!isExact) await this.#compare(head);
    finder.noteZone(this.#begin.threadId, (settings.at(-1)?.after ?? likely).zone);
    return settings;
  }

  async #unverifiedSettings(head: RowsHead): Promise<RowSettings | null> {
    if (head.table.computed === null) return null;
    if (head.table.computed.usesZone && !this.#areSettingsLogged) await this.#compare(head);
    return await this.#likelySettings();
  }

  async #likelySettings(): Promise<RowSettings> {
    const { statusVariables, threadId } = this.#begin;
    const zone = this.#form.careful?.form.zone ?? (await this.#parts.finder.likelyZoneOf(threadId));
    return loggedSettingsOf(statusVariables, zone);
  }

  /** Lets the node's other work run, and tells the server that its source is alive. */
  async #pause(): Promise<void> {
    await this.#parts.clock.delay(0);
    await this.#parts.output.keepAlive();
  }

  async #compare({ table: { id, schema, name } }: RowsHead): Promise<void> {
    if (this.#compared.includes(id)) return;
    this.#compared.push(id);
    await this.#parts.compare(this.#index, { schema, name });
  }

  #headOf(type: number, start: Buffer): RowsHead | null {
    const table = this.#rewriter?.tableOf(tableIdOf(start.subarray(eventHeaderBytes))) ?? null;
    return table && { type, flags: rowsFlagsOf(start), table };
  }

  #send(event: Uint8Array): void {
    this.#parts.output.beginEvent(event.length);
    this.#parts.output.write(event);
  }
}

/** Null if the rows cannot be read. The applier then gets them as they are. */
function rowsOf({ type, table }: RowsHead, event: Buffer): EventRows | null {
  try {
    return new EventRows(bodyOf(event), table.columns, type === EventType.updateRows ? 2 : 1);
  } catch (thrown) {
    if (thrown instanceof BytesError || thrown instanceof RangeError) return null;
    throw thrown;
  }
}
