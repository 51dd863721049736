import { BytesError, fromUtf8 } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { decodeEvent } from '../../formats/binlog/event-codec.ts';
import { type EventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import { EventRows, tableIdOf } from '../../formats/rows/rows-event.ts';
import type { TableName } from '../../formats/sql/table-sql.ts';
import type { FeedOutput } from '../source/event-feed.ts';
import type { ApplierCatalog } from './applier-catalog.ts';
import { bodyOf, gtidEventForSql, headWithFlags, queryOf, rowsFlagsOf } from './built-events.ts';
import type { RowsHead } from './fed-table.ts';
import { HeldStatement } from './held-statement.ts';
import { PassingEvent } from './passing-event.ts';
import { type RewriteForm, RowRewriter } from './row-rewriter.ts';
import {
  type ImageSettings,
  loggedSettingsOf,
  loggedZoneOf,
  type RowSettings,
} from './settings/row-settings.ts';
import type { SettingsFinder } from './settings/settings-finder.ts';
import type { ZoneHints } from './settings/zone-hints.ts';

/** What the transactions of one feed share. */
export interface FeedParts {
  readonly output: FeedOutput;
  readonly catalog: ApplierCatalog;
  readonly finder: SettingsFinder;
  readonly hints: ZoneHints;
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
export const rowTypes: readonly number[] = [...readableRows, EventType.partialUpdateRows];
const gtidTypes: readonly number[] = [EventType.gtid, EventType.gtidTagged];
const noEvent = Buffer.alloc(0);
const noBegin = { statusVariables: new Uint8Array(), threadId: 0 };

/** Prepares the events of one transaction for an applier, and writes them. */
export class FedTransaction {
  readonly #parts: FeedParts;
  readonly #index: number;
  readonly #form: RewriteForm;
  readonly #compared: number[] = [];
  #gtidEvent: Buffer = noEvent;
  /** Null before BEGIN. */
  #rewriter: RowRewriter | null = null;
  #begin: Pick<QueryEvent, 'statusVariables' | 'threadId'> = noBegin;
  /** BEGIN has all settings of the next row. That can be true only of the first row. */
  #areSettingsLogged = false;
  #statement: HeldStatement | null = null;
  #hasStatement = false;
  #hasKeylessParent = false;

  constructor(parts: FeedParts, index: number, form: RewriteForm) {
    this.#parts = parts;
    this.#index = index;
    this.#form = form;
  }

  /** Whether the transaction may change the definition of a table. */
  get hasStatement(): boolean {
    return this.#hasStatement;
  }

  /**
   * Its sequence number, if later transactions must wait for it. MySQL sees to that for a parent
   * table with a primary key, but lets a child's transaction overtake that of a keyless parent.
   */
  get barrier(): number | null {
    const first = this.#hasKeylessParent ? decodeEvent(this.#gtidEvent).body : null;
    return first?.kind === 'gtid' ? Number(first.sequenceNumber) : null;
  }

  /** Whether an event must be given to `take` as a whole. `start` has its first bytes. */
  needsWhole({ type, eventSize }: EventHeader, start: Buffer): boolean {
    if (type === EventType.tableMap || gtidTypes.includes(type)) return true;
    if (eventSize > readBytesMax) return false;
    const head = readableRows.includes(type) ? this.#headOf(type, start) : null;
    if (head === null) return type === EventType.query;
    if (this.#form.isUnread) return false;
    return Boolean(this.#statement?.createdWithoutZone) || this.#rewriter?.needsRows(head) === true;
  }

  async take(header: EventHeader, event: Buffer): Promise<void> {
    const { type } = header;
    const { catalog } = this.#parts;
    if (type === EventType.query) this.#takeQuery(event);
    else if (readableRows.includes(type)) await this.#takeRows(header, event);
    else if (type === EventType.tableMap && this.#rewriter !== null) {
      const table = catalog.cached(event) ?? (await catalog.load(event));
      this.#hasKeylessParent ||= table.isParent && table.definition?.key.length === 0;
      this.#statement?.takeTableMap(table);
      for (const map of this.#rewriter.map(table)) this.#send(map);
    } else if (gtidTypes.includes(type)) {
      this.#gtidEvent = event;
      this.#send(this.#form.mayUseSql ? gtidEventForSql(event) : event);
    } else this.#send(event);
  }

  /** Sends the first bytes of an event that is not read, and returns where the rest must go. */
  async pass({ type, eventSize }: EventHeader, start: Buffer): Promise<PassingEvent> {
    this.sendStatement();
    this.#hasStatement ||= type === EventType.query;
    const head = rowTypes.includes(type) ? this.#headOf(type, start) : null;
    let changed: Buffer | null = null;
    if (head !== null && this.#rewriter !== null) {
      if (this.#form.isUnread || this.#form.careful !== null) await this.#compare(head);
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
  sendStatement(): void {
    if (this.#statement !== null) this.#send(this.#statement.prepared(this.#parts.applierVersion));
    this.#statement = null;
  }

  /** Ends a statement whose last row event the caller has left out. */
  endRows(): void {
    for (const event of this.#rewriter?.endStatement() ?? []) this.#send(event);
  }

  #takeQuery(event: Buffer): void {
    const { statement, statusVariables, threadId } = queryOf(event);
    this.sendStatement();
    this.#rewriter?.forgetSettings();
    const words = fromUtf8(statement.subarray(0, 10));
    if (!/^(?:BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b/.test(words)) {
      this.#statement = new HeldStatement(event, this.#gtidEvent);
      this.#hasStatement = true;
      return;
    }
    if (this.#rewriter === null) {
      const zone = loggedZoneOf(statusVariables);
      if (zone !== null) this.#parts.hints.record(threadId, zone);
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
    await this.#sendCreation(head, rows);
    if (this.#form.careful !== null) await this.#compare(head);
    const settings = await this.#settingsOf(head, rows);
    this.#areSettingsLogged = false;
    for (const prepared of this.#rewriter.rewrite({ ...head, event, rows, settings })) {
      if (prepared === 'pause') await this.#pause();
      else this.#send(prepared);
      if (output.isFull()) await output.flush();
    }
  }

  /** Sends the `CREATE TABLE … SELECT` that these rows belong to, if it is still held. */
  async #sendCreation(head: RowsHead, rows: EventRows): Promise<void> {
    const created = this.#statement?.createdWithoutZone ?? null;
    if (created !== null) {
      const likely = await this.#likelySettings(head);
      const question = { ...created, type: head.type, rows, likely, pause: () => this.#pause() };
      this.#statement?.setZone(await this.#parts.finder.findCommonZone(question));
    }
    this.sendStatement();
  }

  async #settingsOf(head: RowsHead, rows: EventRows): Promise<readonly ImageSettings[] | null> {
    const { type, table } = head;
    const { definition, computed } = table;
    if (definition === null || computed === null) return null;
    const likely = await this.#likelySettings(head);
    const isLoneInsert = type === EventType.writeRows && rows.count === 1;
    if (this.#areSettingsLogged && isLoneInsert) return [{ before: likely, after: likely }];
    const { finder } = this.#parts;
    const question = { definition, computed, type, rows, likely, pause: () => this.#pause() };
    const { settings, isExact } = await finder.find(question);
    if (!isExact) await this.#compare(head);
    return settings;
  }

  async #unverifiedSettings(head: RowsHead): Promise<RowSettings | null> {
    if (head.table.computed === null) return null;
    if (head.table.computed.usesZone && !this.#areSettingsLogged) await this.#compare(head);
    return await this.#likelySettings(head);
  }

  async #likelySettings({ table }: RowsHead): Promise<RowSettings> {
    const { finder, hints } = this.#parts;
    const { statusVariables, threadId } = this.#begin;
    const name = table.definition?.name ?? '';
    const tried = this.#form.careful?.form.zone ?? null;
    const zone = tried ?? (await finder.likelyZone(threadId, name));
    if (this.#areSettingsLogged || tried !== null) hints.record(name, zone);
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
