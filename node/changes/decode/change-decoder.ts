import { ByteReader, BytesError } from '../../../base/bytes.ts';
import { sizeText } from '../../../base/size-text.ts';
import {
  decodeEventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType, eventTypeName } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid, type Gtid } from '../../../mysql-bridge/formats/binlog/gtid.ts';
import { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { readQueryEvent } from '../../../mysql-bridge/formats/binlog/statement-events.ts';
import {
  headBytesOf,
  TransactionBoundaries,
} from '../../../mysql-bridge/formats/binlog/transaction-boundary.ts';
import { parseTableMap, type TableMap } from '../../../mysql-bridge/formats/rows/table-map.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { readLoggedSql } from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import { type ChangeBatch, ChangeBatcher } from '../batcher.ts';
import { type CascadeWatch, mayHideCascade, mayMeetCycle } from '../cascades/cascade-watch.ts';
import { cursorText } from '../cursor.ts';
import { ChangesError, notDecodable } from '../errors.ts';
import type { EventFormat, TableEvents } from '../event-format.ts';
import type { GrantWatch } from '../grants/grant-watch.ts';
import type { MissingChanges } from '../missing-changes.ts';
import type { TableChoice } from '../table-choice.ts';
import { CurrentRows } from './current-rows.ts';
import { loggedTable } from './logged-table.ts';
import { type ImageColumn, imageColumnsOf, RowImages } from './row-images.ts';
import { schemaChangeOf } from './statements.ts';
import { broughtRows, repairIn } from './unlogged-changes.ts';

export interface ChangeDecoderOptions {
  /** The transactions that the consumer has. */
  readonly after: GtidSet;
  readonly tables: TableChoice;
  /** The largest JSON text of one event. */
  readonly eventBytesMax: number;
  readonly format: EventFormat;
  /** Without these two, changes that the log lacks are not looked for. */
  readonly cascades?: CascadeWatch;
  readonly missing?: MissingChanges;
  /** Without it, the consumer may read changes of any age. */
  readonly grants?: GrantWatch | undefined;
}

/** The decoder cannot go on until its `CascadeWatch` or its `GrantWatch` has learned more. */
export interface FactsWanted {
  readonly wanted: 'keys' | 'grants';
  readonly tables: TableChoice;
}

interface DecodedTable {
  /** The table map, to recognise it in later transactions. */
  readonly body: Buffer;
  readonly name: string;
  readonly map: TableMap;
  readonly columns: readonly ImageColumn[];
  /** Null if the table is not chosen. */
  readonly events: TableEvents | null;
}

interface OpenTransaction {
  readonly id: Gtid;
  readonly gtid: string;
  readonly timeMs: number;
  /** The number of the next change. Changes that are not chosen count too. */
  row: number;
  /** Changes below this number were passed on before the connection was lost. */
  firstNew: number;
  readonly rows: CurrentRows;
  /** Whether it has DDL of a chosen table, for which the format has no event. */
  hasOmittedDdl: boolean;
}

const operations: ReadonlyMap<number, 'c' | 'u' | 'd'> = new Map([
  [EventType.writeRows, 'c'],
  [EventType.updateRows, 'u'],
  [EventType.deleteRows, 'd'],
] as const);
/** The event types that hold no change. */
const ignoredTypes: readonly number[] = [
  EventType.xid,
  EventType.rowsQuery,
  EventType.ignorable,
  EventType.intvar,
  EventType.rand,
  EventType.userVar,
];
const cachedTablesMax = 1000;

/** Turns binlog events into batches of change events. It has no socket and no clock. */
export class ChangeDecoder {
  /** All transactions that have ended, including those that the consumer had. */
  readonly seen: GtidSet;
  readonly #batcher: ChangeBatcher;
  readonly #tables = new Map<number, DecodedTable>();
  readonly #format: EventFormat;
  readonly #cascades: CascadeWatch | undefined;
  readonly #missing: MissingChanges | undefined;
  readonly #grants: GrantWatch | undefined;
  #choice: TableChoice;
  #boundaries = new TransactionBoundaries();
  #transaction: OpenTransaction | null = null;

  constructor(options: ChangeDecoderOptions) {
    this.#format = options.format;
    this.#cascades = options.cascades;
    this.#missing = options.missing;
    this.#grants = options.grants;
    this.#choice = options.tables;
    this.#batcher = new ChangeBatcher(options.format, options.eventBytesMax);
    this.seen = options.after.clone();
  }

  /** A batch without events that says where the stream is; none in the middle of a transaction. */
  progress(): readonly ChangeBatch[] {
    if (this.#batcher.isInTransaction) return [];
    return [{ lines: Buffer.alloc(0), cursor: cursorText(this.seen) }];
  }

  /** The next events come from a new dump, which sends an unfinished transaction again. */
  restart({ hasLowerCaseNames }: { readonly hasLowerCaseNames: boolean }): void {
    this.#choice = this.#choice.withLowerCase(hasLowerCaseNames);
    this.#boundaries = new TransactionBoundaries();
  }

  /** Returns the whole transactions that are waiting for their batch to fill. */
  flush(): readonly ChangeBatch[] {
    this.#batcher.flush();
    return this.#batcher.takeReady();
  }

  /**
   * Yields the batches that this event fills. An event that is shorter than its header says was too
   * large to be kept. Throws a ChangesError.
   */
  *take(event: Buffer): Generator<ChangeBatch | FactsWanted, void> {
    const header = decodeEventHeader(event);
    const boundary = this.#boundaries.take(header, event.subarray(0, headBytesOf(header)));
    if (boundary.kind === 'begin') {
      const { gtid, immediateCommitTimestamp } = boundary.event;
      this.#begin(gtid, Number(immediateCommitTimestamp / 1000n));
      return;
    }
    const transaction = this.#transaction;
    if (boundary.kind === 'outside' || transaction === null) return;
    const body = event.subarray(eventHeaderBytes, -eventChecksumBytes);
    const isCut = event.length < header.eventSize;
    if (operations.has(header.type))
      yield* this.#watchCascades({ body, type: header.type, isCut }, transaction);
    if (
      header.type === EventType.query &&
      boundary.kind === 'end' &&
      this.#grants?.mayTakeAway(transaction.id, readLoggedSql(event))
    )
      yield { wanted: 'grants', tables: this.#choice };
    try {
      if (isCut) this.#takeOversize(body, header, transaction);
      else if (operations.has(header.type)) yield* this.#takeRows(body, header.type, transaction);
      else if (header.type === EventType.query) this.#takeStatement(event, body, transaction);
      else this.#takeOther(body, header.type);
    } catch (thrown) {
      throw this.#explained(thrown, transaction);
    }
    if (boundary.kind === 'end') this.#commit(transaction);
    if (this.#batcher.hasReady) yield* this.#batcher.takeReady();
  }

  #begin(id: Gtid, timeMs: number): void {
    const gtid = formatGtid(id);
    const unfinished = this.#transaction;
    if (unfinished !== null && unfinished.gtid !== gtid)
      throw notDecodable(`a node sent ${gtid} where another had begun ${unfinished.gtid}`);
    const firstNew = Math.max(unfinished?.row ?? 0, unfinished?.firstNew ?? 0);
    this.#transaction = {
      id,
      gtid,
      timeMs,
      row: 0,
      firstNew,
      rows: new CurrentRows(),
      hasOmittedDdl: false,
    };
    if (this.#tables.size > cachedTablesMax) this.#tables.clear();
  }

  #commit({ id, hasOmittedDdl }: OpenTransaction): void {
    this.seen.add(id);
    if (this.#batcher.isInTransaction) this.#batcher.commit(cursorText(this.seen));
    // The format may have a warning, which travels with the next batch.
    if (hasOmittedDdl) this.#batcher.reportCursor(cursorText(this.seen));
    this.#transaction = null;
  }

  *#watchCascades(
    {
      body,
      type,
      isCut,
    }: { readonly body: Buffer; readonly type: number; readonly isCut: boolean },
    { id }: OpenTransaction,
  ): Generator<FactsWanted> {
    const table = this.#tableOf(body);
    if (this.#cascades === undefined) return;
    const mayHide = mayHideCascade(type, body, table.body);
    // Without a primary key, only a unique key tells a repeated row from an equal one.
    const isKeyless = table.events !== null && table.map.key.length === 0;
    const needsKeys = mayHide || (isKeyless && mayMeetCycle(type, body, table.body));
    if (needsKeys && this.#cascades.keys === null) yield { wanted: 'keys', tables: this.#choice };
    if (!mayHide) return;
    const event = { id, seen: this.seen, type, map: table.map, body: isCut ? null : body };
    this.#cascades.takeRows(event, this.#choice);
  }

  *#takeRows(body: Buffer, type: number, transaction: OpenTransaction): Generator<ChangeBatch> {
    const op = operations.get(type) ?? 'c';
    const table = this.#tableOf(body);
    const { body: mapBody, columns, map } = table;
    const events = this.#eventsOf(table, transaction);
    const ownKeys = mayMeetCycle(type, body, mapBody)
      ? (this.#cascades?.ownKeysOf(map) ?? [])
      : null;
    const current = transaction.rows.corrected(type, body, map, ownKeys);
    const images = new RowImages(current, columns, op === 'u' ? 2 : 1);
    while (images.hasMore && (events === null || transaction.row < transaction.firstNew)) {
      images.write(null);
      if (op === 'u') images.write(null);
      transaction.row += 1;
    }
    if (events === null) return;
    const writer = events(op, transaction);
    const batcher = this.#batcher;
    while (images.hasMore) {
      transaction.row += writer.write(batcher.out, transaction.row, images);
      batcher.endEvent();
      if (batcher.hasReady) yield* batcher.takeReady();
    }
  }

  /** MySQL gives a row of this size an event of its own. */
  #takeOversize(
    head: Buffer,
    { type, eventSize }: { readonly type: number; readonly eventSize: number },
    transaction: OpenTransaction,
  ): void {
    if (type === EventType.rowsQuery) return;
    const table = operations.has(type) ? this.#tableOf(head) : null;
    transaction.rows.reset();
    if (table !== null && this.#eventsOf(table, transaction) === null) transaction.row += 1;
    else {
      const what = table === null ? 'a statement' : `a row of ${table.name}`;
      const message = `${what} takes ${sizeText(eventSize)} in the binlog, too much to be decoded`;
      throw new ChangesError('CHANGES_TOO_LARGE', message);
    }
  }

  #takeOther(body: Buffer, type: number): void {
    if (type === EventType.tableMap) this.#takeTableMap(body);
    else if (!ignoredTypes.includes(type))
      throw notDecodable(`binlog events of the kind ${eventTypeName(type)} are not supported`);
  }

  #takeTableMap(event: Buffer): void {
    const id = event.readUIntLE(0, 6);
    if (this.#tables.get(id)?.body.equals(event) === true) return;
    const body = Buffer.from(event);
    const table = parseTableMap(body);
    const name = `${table.schema}.${table.name}`;
    const isChosen = this.#choice.has(table.schema, table.name);
    if (isChosen && table.columns.some((column) => column.name === null)) {
      throw notDecodable(
        `the binlog has no column names for ${name}, because the primary ran with binlog_row_metadata=MINIMAL or was of a version before 0.2.0. Correct that on all nodes, and start with a new initial copy`,
      );
    }
    this.#tables.set(id, {
      body,
      name,
      events: isChosen ? this.#format.forTable(loggedTable(table)) : null,
      map: table,
      columns: imageColumnsOf(table, isChosen),
    });
  }

  #takeStatement(event: Buffer, body: Buffer, transaction: OpenTransaction): void {
    const query = readQueryEvent(new ByteReader(body));
    const head = String.fromCharCode(...query.statement.subarray(0, 10));
    if (/^(?:BEGIN|COMMIT|SAVEPOINT)/.test(head)) return;
    // MySQL logs a rollback only after a change to a table that is not InnoDB.
    if (/^(?:ROLLBACK|XA )/.test(head))
      throw notDecodable('it has a rollback or is an XA transaction, so its rows may not be final');
    this.#cascades?.takeStatement(transaction.id, query.statement);
    const logged = readLoggedSql(event);
    const repair = repairIn(logged.text, this.#choice);
    if (repair !== null) this.#missing?.report(repair);
    const change = schemaChangeOf(logged, this.#choice);
    const isAllowed = change?.objects.every(({ schema, table }) =>
      this.#isAllowed({ schema, name: table }, transaction),
    );
    if (change !== null && isAllowed && transaction.row >= transaction.firstNew) {
      const isWritten = this.#format.writeStatement(this.#batcher.out, change, transaction);
      if (isWritten && change.bringsRows) this.#missing?.report(broughtRows(change));
      if (isWritten) this.#batcher.endEvent();
      else transaction.hasOmittedDdl = true;
    }
    transaction.row += 1;
  }

  /** Null if the consumer does not get this transaction's rows of the table. */
  #eventsOf({ events, map }: DecodedTable, transaction: OpenTransaction): TableEvents | null {
    return events !== null && this.#isAllowed(map, transaction) ? events : null;
  }

  #isAllowed(table: TableName, { id, timeMs }: OpenTransaction): boolean {
    return this.#grants?.allows({ id, timeMs, seen: this.seen }, table, this.#choice) ?? true;
  }

  #tableOf(body: Buffer): DecodedTable {
    const table = this.#tables.get(body.readUIntLE(0, 6));
    if (table === undefined) throw notDecodable('rows come before the description of their table');
    return table;
  }

  #explained(thrown: unknown, { id, gtid }: OpenTransaction): unknown {
    const isMalformed = thrown instanceof BytesError || thrown instanceof RangeError;
    if (!(isMalformed || thrown instanceof ChangesError)) return thrown;
    // More changes from before a grant would follow.
    if (thrown instanceof ChangesError && thrown.code === 'CHANGES_ACCESS_DENIED') return thrown;
    const past = cursorText(this.seen.union(GtidSet.of(id)));
    return new ChangesError(
      thrown instanceof ChangesError ? thrown.code : 'CHANGES_NOT_DECODABLE',
      `transaction ${gtid}: ${thrown.message}. To skip this transaction, continue after the cursor ${past}`,
      thrown,
    );
  }
}
