import { BytesError, fromUtf8 } from '../../../base/bytes.ts';
import type { Clock } from '../../../base/clock.ts';
import { decodeEvent } from '../../formats/binlog/event-codec.ts';
import { type EventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { EventRows, tableIdOf } from '../../formats/rows/rows-event.ts';
import { wholeUpdate } from '../../formats/rows/whole-update.ts';
import type { FeedOutput } from '../source/event-feed.ts';
import type { ApplierCatalog } from './applier-catalog.ts';
import {
  bodyOf,
  gtidEventForSql,
  headWithFlags,
  type LargeEvent,
  queryOf,
  rowsFlagsOf,
  typeOf,
} from './built-events.ts';
import type { RowsHead } from './fed-table.ts';
import { HeldStatement } from './held-statement.ts';
import { PassingEvent } from './passing-event.ts';
import type { RowEvents } from './row-events.ts';
import { GuessedRows, type RowGuess } from './row-guess.ts';
import { type RewriteForm, RowRewriter } from './row-rewriter.ts';
import { hasUncertainNames, isStorable } from './settings/computed-values.ts';
import type { IndexZones } from './settings/index-zones.ts';
import {
  isPlainZone,
  loggedSettingsOf,
  loggedZoneOf,
  type RowSettings,
} from './settings/row-settings.ts';
import type { SettingsAnswer, SettingsFinder } from './settings/settings-finder.ts';
import type { ZoneHints } from './settings/zone-hints.ts';

/** What the transactions of one feed share. */
export interface FeedParts {
  readonly output: FeedOutput;
  readonly catalog: ApplierCatalog;
  readonly finder: SettingsFinder;
  readonly hints: ZoneHints;
  readonly clock: Clock;
  readonly applierVersion: number;
  /** Absent in an import. */
  readonly indexZones?: IndexZones;
  /** Asks for a comparison of these rows with the source, before their transaction commits. */
  readonly compare: (index: number, guess: RowGuess) => Promise<void>;
}

/** A longer statement is passed on unread. */
const statementBytesMax = 17 * 1024 * 1024;
const pieceBytes = 4 * 1024 * 1024;
export const rowTypes: readonly number[] = [
  EventType.writeRows,
  EventType.updateRows,
  EventType.deleteRows,
  EventType.partialUpdateRows,
];
const gtidTypes: readonly number[] = [EventType.gtid, EventType.gtidTagged];
const noEvent = Buffer.alloc(0);

/** Prepares the events of one transaction for an applier, and writes them. */
export class FedTransaction {
  readonly #parts: FeedParts;
  readonly #index: number;
  readonly #form: RewriteForm;
  #gtidEvent: Buffer = noEvent;
  /** Null before BEGIN. */
  #rewriter: RowRewriter | null = null;
  /** The status variables of BEGIN. */
  #status: Uint8Array = noEvent;
  /** The time zone that BEGIN names, or the last one that a functional index has got. */
  #zone: string | null = null;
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
    const head = rowTypes.includes(type) ? this.#headOf(type, start) : null;
    if (head === null) return type === EventType.query && eventSize <= statementBytesMax;
    if (this.#form.isUnread) return false;
    return Boolean(this.#statement?.createdWithoutZone) || this.#rewriter?.needsRows(head) === true;
  }

  async take(header: EventHeader, event: Buffer): Promise<void> {
    const { type } = header;
    const { catalog } = this.#parts;
    if (type === EventType.query) this.#takeQuery(event);
    else if (rowTypes.includes(type)) await this.#takeRows(header, event);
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
      const settings = await this.#unreadSettings(head);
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
      if (zone !== null) this.#parts.hints.recordNamed(threadId, zone);
      this.#status = statusVariables;
      this.#zone = zone !== null && isPlainZone(zone) ? zone : null;
      this.#areSettingsLogged = this.#zone !== null;
      this.#rewriter = new RowRewriter(event, this.#form);
    }
    this.#send(event);
  }

  async #takeRows(header: EventHeader, event: Buffer): Promise<void> {
    const head = this.#headOf(header.type, event);
    const rows = head && rowsOf(head, event);
    if (head === null || rows === null || this.#rewriter === null) {
      await this.pass(header, event);
      return;
    }
    await this.#sendCreation(head, rows);
    const guessed = new GuessedRows(head.table);
    const isCareful = this.#form.careful !== null;
    if (isCareful) guessed.addRows(rows, 0, rows.count);
    const answer = await this.#settingsOf(head, rows);
    const { definition, computed } = head.table;
    const unverified = computed && !isStorable(computed) ? (answer?.unverified ?? []) : [];
    for (const row of unverified) guessed.addRows(rows, row, row + 1);
    if (definition && computed && hasUncertainNames(definition, computed))
      guessed.addRows(rows, 0, rows.count);
    this.#areSettingsLogged = false;
    const settings = answer?.settings ?? null;
    const mayMiscompute = computed?.bindsLocale === true || Boolean(answer?.unverified.length);
    const read = { ...head, event, rows, settings, mayMiscompute, guessed };
    await this.#sendAll(this.#rewriter.rewrite(read));
    const isMisfit = unverified.length > 0 && answer?.hasMisfit;
    const cause = isCareful || isMisfit ? 'trouble' : 'inference';
    const isUnproven = unverified.length > 0;
    await this.#compare(head, { cause, isUnproven, conditions: guessed.conditions });
  }

  async #sendAll(events: RowEvents): Promise<void> {
    const { output } = this.#parts;
    for (const event of events) {
      if (event === 'pause') await this.#pause();
      else if (event instanceof Uint8Array) this.#send(event);
      else await this.#sendLarge(event);
      if (output.isFull()) await output.flush();
    }
  }

  /** Sends it piece by piece, so that a row of a gigabyte does not hold up the node. */
  async #sendLarge({ size, parts }: LargeEvent): Promise<void> {
    const { output, clock } = this.#parts;
    const passing = new PassingEvent(output, size, true);
    for (const part of parts)
      for (let at = 0; at < part.length; at += pieceBytes) {
        if (at > 0) await clock.delay(0);
        passing.write(part.subarray(at, at + pieceBytes));
        if (output.isFull()) await output.flush();
      }
  }

  /** Sends the `CREATE TABLE … SELECT` that these rows belong to, if it is still held. */
  async #sendCreation(head: RowsHead, rows: EventRows): Promise<void> {
    const created = this.#statement?.createdWithoutZone ?? null;
    if (created !== null) {
      const likely = await this.#likelySettings();
      const question = { ...created, type: head.type, rows, likely, pause: () => this.#pause() };
      this.#statement?.setZone(await this.#parts.finder.findCommonZone(question));
    }
    this.sendStatement();
  }

  async #settingsOf(head: RowsHead, rows: EventRows): Promise<SettingsAnswer | null> {
    const { type, table } = head;
    const { definition, computed } = table;
    if (definition === null || computed === null) return null;
    if (!this.#areSettingsLogged) await this.#findIndexZone(head, rows);
    const likely = await this.#likelySettings();
    const isLoneInsert = type === EventType.writeRows && rows.count === 1;
    if (this.#areSettingsLogged && isLoneInsert)
      return { settings: [{ before: likely, after: likely }], unverified: [], hasMisfit: false };
    const question = { definition, computed, type, rows, likely, pause: () => this.#pause() };
    return await this.#parts.finder.find(question);
  }

  /** The search sees only some rows, and may get no answer. So all are compared afterwards. */
  async #findIndexZone(head: RowsHead, rows: EventRows): Promise<void> {
    const indexes = head.table.computed?.hiddenIndexes ?? [];
    if (indexes.length === 0) return;
    const { zone: likely } = await this.#likelySettings();
    const zone = (await this.#parts.indexZones?.find(this.#index, head, rows, likely)) ?? likely;
    this.#zone = zone;
    const guessed = new GuessedRows(head.table);
    guessed.addRows(rows, 0, rows.count);
    const { conditions } = guessed;
    const isUnproven = loggedZoneOf(this.#status) === null;
    await this.#compare(head, {
      cause: 'index',
      isUnproven,
      conditions,
      entries: { indexes, zone },
    });
  }

  /** Rows that are not read have no known keys, so a guess has their whole table compared. */
  async #unreadSettings(head: RowsHead): Promise<RowSettings | null> {
    const { computed } = head.table;
    const usesZone = computed !== null && (computed.usesZone || computed.hiddenIndexes.length > 0);
    const mayCollide = head.table.risksCollisions && head.type === EventType.updateRows;
    const isUnproven = this.#form.isUnread || (usesZone && loggedZoneOf(this.#status) === null);
    if (this.#form.isUnread || this.#form.careful !== null)
      await this.#compare(head, { cause: 'trouble', isUnproven, conditions: null });
    else if (mayCollide || (usesZone && !this.#areSettingsLogged))
      await this.#compare(head, { cause: 'inference', isUnproven, conditions: null });
    return computed && (await this.#likelySettings());
  }

  async #likelySettings(): Promise<RowSettings> {
    const zone = this.#form.careful?.form.zone ?? this.#zone;
    return loggedSettingsOf(this.#status, zone ?? (await this.#parts.finder.likelyZone()));
  }

  /** Lets the node's other work run, and tells the server that its source is alive. */
  async #pause(): Promise<void> {
    await this.#parts.clock.delay(0);
    await this.#parts.output.keepAlive();
  }

  async #compare({ table }: RowsHead, guess: Omit<RowGuess, 'table'>): Promise<void> {
    if (guess.conditions?.length === 0) return;
    const { schema, name } = table;
    await this.#parts.compare(this.#index, { ...guess, table: { schema, name } });
  }

  #headOf(type: number, start: Buffer): RowsHead | null {
    const table = this.#rewriter?.tableOf(tableIdOf(start.subarray(eventHeaderBytes))) ?? null;
    const change = type === EventType.partialUpdateRows ? EventType.updateRows : type;
    return table && { type: change, flags: rowsFlagsOf(start), table };
  }

  #send(event: Uint8Array): void {
    this.#parts.output.beginEvent(event.length);
    this.#parts.output.write(event);
  }
}

/** Null if the rows cannot be read. The applier then gets them as they are. */
function rowsOf({ type, table: { columns } }: RowsHead, event: Buffer): EventRows | null {
  const body = bodyOf(event);
  if (type !== EventType.updateRows) return unlessMisfit(() => new EventRows(body, columns, 1));
  const isPartial = typeOf(event) === EventType.partialUpdateRows;
  return (
    (isPartial ? null : unlessMisfit(() => new EventRows(body, columns, 2))) ??
    unlessMisfit(() => new EventRows(wholeUpdate(body, columns, isPartial), columns, 2))
  );
}

function unlessMisfit(read: () => EventRows): EventRows | null {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof BytesError || thrown instanceof RangeError) return null;
    throw thrown;
  }
}
