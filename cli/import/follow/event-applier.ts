import { ByteReader } from '../../../base/bytes.ts';
import {
  patchFormatDescription,
  readFormatDescription,
} from '../../../mysql-bridge/formats/binlog/control-events.ts';
import { EventFlag, eventHeaderBytes } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType, eventTypeName } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid, type Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import {
  readGtidHead,
  readGtidTaggedEvent,
} from '../../../mysql-bridge/formats/binlog/gtid-event.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { readXaPrepareEvent } from '../../../mysql-bridge/formats/binlog/statement-events.ts';
import { RowsFlag, tableIdOf } from '../../../mysql-bridge/formats/rows/rows-event.ts';
import { mappedName } from '../../../mysql-bridge/formats/rows/table-map.ts';
import {
  bodyOf,
  queryOf,
  rowsFlagsOf,
} from '../../../mysql-bridge/replication/replay/built-events.ts';
import { rowTypes } from '../../../mysql-bridge/replication/replay/fed-transaction.ts';
import { readPrintedName } from '../../../mysql-bridge/replication/replay/statements/statement-text.ts';
import { wireText } from '../cluster-connection.ts';
import type { SkipRule, SourceTransaction } from './follow-state.ts';
import { FollowStop } from './interruptions.ts';
import { binlogSql } from './row-statements.ts';
import type { SourceEvent } from './source-events.ts';
import { type ApplierParts, applyStatement } from './statement-applier.ts';
import { inClusterZone } from './system-zone.ts';

interface OpenTransaction {
  readonly name: SourceTransaction;
  readonly gtid: Gtid | null;
  /** The cluster has it already, so it is only read to find its end. */
  readonly isApplied: boolean;
  readonly skipped: Set<SkipRule>;
  /** Whether each of its tables is imported, by table id. */
  readonly tables: Map<number, boolean>;
  /** Its BEGIN or XA START. Without one, it consists of a single statement. */
  begin: Buffer | null;
  /** A statement after BEGIN waits for the next event: CREATE TABLE needs its table map. */
  held: Buffer | null;
}

const gtidTypes: readonly number[] = [
  EventType.gtid,
  EventType.gtidTagged,
  EventType.anonymousGtid,
];
/** These events change nothing. Some carry values for the next statement, which then decides. */
const passiveTypes: ReadonlySet<number> = new Set([
  EventType.rotate,
  EventType.stop,
  EventType.heartbeat,
  EventType.heartbeatV2,
  EventType.rowsQuery,
  EventType.transactionContext,
  EventType.viewChange,
  EventType.intvar,
  EventType.rand,
  EventType.userVar,
  EventType.beginLoadQuery,
  EventType.appendBlock,
  EventType.deleteFile,
]);
const controlStatement =
  /^(BEGIN$|COMMIT$|ROLLBACK$|SAVEPOINT|ROLLBACK TO|XA (?:START|END|COMMIT|ROLLBACK)) ?(.*)/s;
const controlBytesMax = 1024;
/** The event of LOAD DATA is a QUERY event with these further bytes. */
const loadFields = { from: eventHeaderBytes + 13, to: eventHeaderBytes + 26 } as const;
const preparedXidsMax = 100;

/** Takes each event of a dump, and applies it, skips it by a rule, or throws `FollowStop`. */
export class EventApplier {
  readonly #parts: ApplierParts;
  #open: OpenTransaction | null = null;
  #sourceVersion = '';

  constructor(parts: ApplierParts) {
    this.#parts = parts;
  }

  /** Null between two transactions. */
  get transaction(): SourceTransaction | null {
    return this.#open?.name ?? null;
  }

  async take(source: SourceEvent): Promise<void> {
    const { type, flags } = source.header;
    const open = this.#open;
    if (type === EventType.previousGtids)
      this.#parts.progress.position.addPrevious(GtidSet.decode(bodyOf(source.event)));
    else if (passiveTypes.has(type) || (flags & EventFlag.ignorable) !== 0) return;
    else if (type === EventType.incident) this.#takeIncident();
    else if (open !== null) await this.#takeInside(source, open);
    else if (gtidTypes.includes(type)) this.#begin(source);
    else if (type === EventType.formatDescription) await this.#takeFormat(source.event);
    else throw unexpected(type);
  }

  #begin({ header, event }: SourceEvent): void {
    const { type } = header;
    const { position } = this.#parts.progress;
    const read = type === EventType.gtid ? readGtidHead : readGtidTaggedEvent;
    const gtid = type === EventType.anonymousGtid ? null : read(new ByteReader(bodyOf(event))).gtid;
    this.#open = {
      name: { start: this.#parts.progress.positionText, gtid: gtid && formatGtid(gtid) },
      gtid,
      isApplied: position.isApplied(gtid),
      skipped: new Set(),
      tables: new Map(),
      begin: null,
      held: null,
    };
  }

  #end(open: OpenTransaction): void {
    this.#parts.rows.endTransaction();
    this.#parts.progress.endTransaction(open);
    this.#open = null;
  }

  /** A session needs the source's format description before it can apply rows. */
  async #takeFormat(event: Buffer): Promise<void> {
    const { rows, writer } = this.#parts;
    const version = readFormatDescription(new ByteReader(bodyOf(event))).serverVersion;
    if (version === this.#sourceVersion) return;
    if (this.#sourceVersion !== '') await rows.commit();
    this.#sourceVersion = version;
    await writer.run(binlogSql([patchFormatDescription(event)]));
    // The event leaves gtid_next to the next event, as it does on a replica.
    await writer.run("SET SESSION gtid_next = 'AUTOMATIC'");
  }

  #takeIncident(): void {
    if (!this.#parts.progress.position.isApplied(this.#open?.gtid ?? null)) {
      const reason =
        'the source reports an incident: it has made changes that are not in its binlog';
      throw new FollowStop(reason, "Find the cause in the source's error log", 'copy');
    }
    if (this.#open !== null) this.#end(this.#open);
  }

  async #takeInside(source: SourceEvent, open: OpenTransaction): Promise<void> {
    const { event } = source;
    const { type } = source.header;
    if (open.held !== null) await this.#applyHeld(open, type === EventType.tableMap ? event : null);
    if (type === EventType.query) await this.#takeQuery(event, open);
    else if (type === EventType.xid) this.#end(open);
    else if (type === EventType.xaPrepare) this.#prepareXa(event, open);
    else if (open.isApplied) return;
    else if (type === EventType.tableMap) await this.#takeTableMap(source, open);
    else if (rowTypes.includes(type)) await this.#takeRows(source, open);
    else if (type === EventType.executeLoadQuery)
      open.held = Buffer.concat([
        event.subarray(0, loadFields.from),
        event.subarray(loadFields.to),
      ]);
    else throw unexpected(type);
  }

  async #takeQuery(event: Buffer, open: OpenTransaction): Promise<void> {
    const { rows } = this.#parts;
    const { verb, operand } = controlOf(event);
    switch (verb) {
      case 'BEGIN':
      case 'XA START':
        open.begin = event;
        return;
      case 'XA END':
        return;
      case 'SAVEPOINT':
        return rows.setSavepoint(savepointName(operand));
      case 'ROLLBACK TO':
        return rows.rollBackTo(savepointName(operand));
      case 'ROLLBACK':
        rows.rollBackTo(null);
        return this.#end(open);
      case 'COMMIT':
        return this.#end(open);
      case 'XA COMMIT':
      case 'XA ROLLBACK':
        return this.#finishXa(verb, operand, open);
      default:
        open.held = event;
        if (open.begin !== null) return;
        await this.#applyHeld(open, null);
        this.#end(open);
    }
  }

  async #applyHeld(open: OpenTransaction, tableMap: Buffer | null): Promise<void> {
    const { held: event, name: transaction } = open;
    open.held = null;
    if (event === null || open.isApplied) return;
    const statement = { event, tableMap, transaction, sourceVersion: this.#sourceVersion };
    const rule = await applyStatement(statement, this.#parts);
    if (rule !== null) open.skipped.add(rule);
  }

  async #takeTableMap(source: SourceEvent, open: OpenTransaction): Promise<void> {
    const { rows, progress, systemZone } = this.#parts;
    const { scope } = progress;
    if (open.begin === null) throw unexpected(source.header.type);
    const body = bodyOf(source.event);
    const { schema, name } = mappedName(body);
    const isImported = scope.has('table', schema, name);
    open.tables.set(tableIdOf(body), isImported);
    if (isImported) {
      if (!rows.isInTransaction) await rows.begin(open.name, inClusterZone(open.begin, systemZone));
      await rows.take(source);
    } else if (scope.wantsSchema(schema) && !scope.hasSchema(schema)) {
      const reason = `the source writes to the schema ${schema}, which is not in the copy`;
      throw new FollowStop(
        reason,
        'Let the account read it, or name the schemas to import',
        'copy',
      );
    }
  }

  async #takeRows(source: SourceEvent, open: OpenTransaction): Promise<void> {
    const { rows } = this.#parts;
    const isImported = open.tables.get(tableIdOf(bodyOf(source.event)));
    if (isImported === undefined) throw unexpected(source.header.type);
    if (isImported) await rows.take(source);
    else open.skipped.add('not imported');
    if (!isImported && (rowsFlagsOf(source.event) & RowsFlag.endOfStatement) !== 0)
      rows.endStatement();
  }

  #prepareXa(event: Buffer, open: OpenTransaction): void {
    const { rows, progress } = this.#parts;
    const { isOnePhase } = readXaPrepareEvent(new ByteReader(bodyOf(event)));
    if (!isOnePhase && !open.isApplied && open.begin !== null) {
      if (rows.isInTransaction)
        throw xaStop('an XA transaction in two phases changes imported tables');
      const xids = [...progress.preparedXids, controlOf(open.begin).operand];
      progress.update({ preparedXids: xids.slice(-preparedXidsMax) });
    }
    this.#end(open);
  }

  #finishXa(verb: string, xid: string, open: OpenTransaction): void {
    const { progress, rows } = this.#parts;
    if (verb === 'XA ROLLBACK') rows.rollBackTo(null);
    if (!open.isApplied && open.begin === null) {
      if (verb === 'XA COMMIT' && !progress.preparedXids.includes(xid))
        throw xaStop('an XA transaction commits whose changes the import has not seen');
      progress.update({ preparedXids: progress.preparedXids.filter((one) => one !== xid) });
    }
    this.#end(open);
  }
}

/** The server writes these statements itself, always in this form. For others, `verb` is empty. */
function controlOf(event: Buffer): { readonly verb: string; readonly operand: string } {
  const head = wireText(queryOf(event).statement.subarray(0, controlBytesMax));
  const [, verb = '', operand = ''] = controlStatement.exec(head) ?? [];
  return { verb, operand };
}

/** MySQL ignores case and accents in the name of a savepoint. */
function savepointName(printed: string): string {
  return readPrintedName(printed).normalize('NFD').replaceAll(/\p{M}/gu, '').toLowerCase();
}

function xaStop(reason: string): FollowStop {
  return new FollowStop(
    reason,
    'Make the applications work without XA, which a cluster refuses',
    'copy',
  );
}

function unexpected(type: number): FollowStop {
  const reason = `the binlog has an event that binraft cannot apply there (${eventTypeName(type)})`;
  return new FollowStop(
    reason,
    'Use mysqlbinlog to see what has written it, and avoid that',
    'copy',
  );
}
