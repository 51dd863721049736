import { isUtf8 } from 'node:buffer';
import { ByteReader } from '../../base/bytes.ts';
import { decodeEntryPayload } from '../../mysql-bridge/formats/binlog/entry-payload.ts';
import {
  type EventHeader,
  eventChecksumBytes,
  eventHeaderBytes,
} from '../../mysql-bridge/formats/binlog/event-header.ts';
import { EventScanner, type EventSink } from '../../mysql-bridge/formats/binlog/event-scanner.ts';
import { EventType } from '../../mysql-bridge/formats/binlog/event-types.ts';
import { formatGtid } from '../../mysql-bridge/formats/binlog/gtid.ts';
import { StatusCode, statusValue } from '../../mysql-bridge/formats/binlog/query-status.ts';
import { readQueryEvent } from '../../mysql-bridge/formats/binlog/statement-events.ts';
import { readUtf8, textReaderOf } from '../../mysql-bridge/formats/charsets/character-sets.ts';
import { tableIdOf } from '../../mysql-bridge/formats/rows/rows-event.ts';
import { type ReadableLog, readLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import { TransactionScan } from '../../mysql-bridge/replication/ledger/transaction-scan.ts';
import { type Entry, EntryKind } from '../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../raft/core/types.ts';
import { stretchesOf } from './backup-layout.ts';
import { BackupLog } from './backup-log.ts';
import { type SegmentManifest, settledBefore } from './manifests.ts';
import { commitTimeOf } from './read-entry.ts';
import type { MappedTable, RowOperation } from './row-events.ts';
import { countRows, mappedTableOf, rowOperations } from './row-events.ts';
import type { StoredBackup } from './stored-backup.ts';

// Lists the transactions of a backup with their commit times and changes, so that an operator can
// find a restore point.

/** A statement as a binlog has it. MySQL rewrites some, such as `DROP TABLE`. */
export interface LoggedStatement {
  /** The session's default schema; empty if it had none. */
  readonly schema: string;
  readonly text: string;
}

/** The rows that one transaction inserted, updated or deleted in one table. */
export interface RowChange {
  readonly operation: RowOperation;
  readonly schema: string;
  readonly table: string;
  /** Null if the rows could not be counted. */
  readonly rows: number | null;
}

export interface BackupTransaction {
  readonly gtid: string;
  readonly firstIndex: LogIndex;
  readonly finalIndex: LogIndex;
  /** Milliseconds since 1970, by the clock of its primary. */
  readonly commitMs: number;
  /** Its first statement other than BEGIN, COMMIT and their like; null if it has only rows. */
  readonly statement: LoggedStatement | null;
  readonly changes: readonly RowChange[];
}

/** Row events have at most 4 MiB unless they hold one larger row. */
const eventBytesMax = 8 * 1024 * 1024;
const transactionControl = /^(?:BEGIN|COMMIT|ROLLBACK|SAVEPOINT|XA)\b/;
const lenientText = new TextDecoder();

/**
 * All transactions that end in `from` or in a later segment, in order, across gaps. Rejects with
 * BACKUP_DAMAGED.
 */
export async function* transactionsOf(
  backup: Pick<StoredBackup, 'segments' | 'store'>,
  from: SegmentManifest | undefined,
): AsyncGenerator<BackupTransaction> {
  if (from === undefined) return;
  const wanted = settledBefore(from) + 1;
  for (const stretch of stretchesOf(backup.segments)) {
    const first = logIndex(Math.max(wanted, stretch[0]?.first ?? 1));
    const last = logIndex(stretch.at(-1)?.last ?? 0);
    yield* transactionsBetween(new BackupLog(backup, last), { first, last });
  }
}

/**
 * Divides all transactions into groups of about one segment, the newest group first. `share` is the
 * part of the log that has been read after a group.
 */
export function* groupsFromEnd(
  backup: Pick<StoredBackup, 'segments' | 'store'>,
): Generator<{ readonly transactions: AsyncIterable<BackupTransaction>; readonly share: number }> {
  const totalBytes = backup.segments.reduce((sum, { bytes }) => sum + bytes, 0);
  let readBytes = 0;
  for (const stretch of stretchesOf(backup.segments).toReversed()) {
    let last = logIndex(stretch.at(-1)?.last ?? 0);
    const log = new BackupLog(backup, last);
    for (const segment of stretch.toReversed()) {
      readBytes += segment.bytes;
      const first = logIndex(Math.max(settledBefore(segment) + 1, stretch[0]?.first ?? 1));
      if (first > last) continue;
      yield {
        transactions: transactionsBetween(log, { first, last }),
        share: readBytes / totalBytes,
      };
      last = logIndex(first - 1);
    }
  }
}

export async function* transactionsBetween(
  log: ReadableLog,
  range: { readonly first: LogIndex; readonly last: LogIndex },
): AsyncGenerator<BackupTransaction> {
  const reader = new TransactionReader(range.first);
  for await (const entries of readLog(log, range))
    yield* entries.flatMap((entry) => reader.take(entry) ?? []);
}

/** Takes consecutive entries from `first` on, and returns each transaction at its last entry. */
export class TransactionReader {
  readonly #scan: TransactionScan;
  #content: TransactionContent | null = null;

  constructor(first: LogIndex) {
    this.#scan = new TransactionScan(logIndex(first - 1));
  }

  take(entry: Entry): BackupTransaction | null {
    const commitMs = commitTimeOf(entry);
    if (commitMs !== null) this.#content = new TransactionContent(commitMs);
    const done = this.#scan.take(entry);
    // A fragment that continues no transaction is not read.
    const counts = entry.kind === EntryKind.data && (done !== null || this.#scan.openFrom !== null);
    if (!counts || this.#content === null) return null;
    this.#content.push(decodeEntryPayload(entry.payload).events);
    return done && { ...done, ...this.#content.summary, gtid: formatGtid(done.gtid) };
  }
}

/** Collects what one transaction did from its events, wherever they are cut into fragments. */
class TransactionContent implements EventSink {
  readonly #scanner = new EventScanner(this);
  readonly #commitMs: number;
  readonly #tables = new Map<number, MappedTable>();
  readonly #changes = new Map<string, RowChange>();
  #statement: LoggedStatement | null = null;

  constructor(commitMs: number) {
    this.#commitMs = commitMs;
  }

  get summary(): Pick<BackupTransaction, 'changes' | 'commitMs' | 'statement'> {
    const changes = [...this.#changes.values()];
    return { commitMs: this.#commitMs, statement: this.#statement, changes };
  }

  push(events: Uint8Array): void {
    for (let at = 0; at < events.length;) at += this.#scanner.push(events.subarray(at));
  }

  onEventStart({ eventSize }: EventHeader): number {
    return Math.min(eventSize - eventChecksumBytes, eventBytesMax);
  }

  onEventBytes(): void {
    // Only whole events are read.
  }

  onEventEnd({ type }: EventHeader, head: Uint8Array): void {
    const body = Buffer.from(head.buffer, head.byteOffset, head.length).subarray(eventHeaderBytes);
    const operation = rowOperations.get(type);
    if (operation !== undefined) this.#takeRows(type, operation, body);
    else if (type === EventType.query) this.#takeStatement(body);
    else if (type === EventType.tableMap) this.#tables.set(tableIdOf(body), mappedTableOf(body));
  }

  #takeStatement(body: Uint8Array): void {
    const { schema, statement, statusVariables } = readQueryEvent(new ByteReader(body));
    const text = textOf(statement, statusVariables);
    if (!transactionControl.test(text))
      this.#statement ??= { schema: lenientText.decode(schema), text };
  }

  #takeRows(type: number, operation: RowOperation, body: Buffer): void {
    const table = this.#tables.get(tableIdOf(body));
    if (table === undefined) return;
    const key = JSON.stringify([operation, table.schema, table.name]);
    const { rows: before = 0 } = this.#changes.get(key) ?? {};
    const more = countRows(type, body, table);
    const rows = before === null || more === null ? null : before + more;
    this.#changes.set(key, { operation, schema: table.schema, table: table.name, rows });
  }
}

/** MySQL logs its own text in UTF-8, and other statements in the client's character set. */
function textOf(statement: Uint8Array, statusVariables: Uint8Array): string {
  const charsets = isUtf8(statement) ? null : statusValue(statusVariables, StatusCode.charsets);
  if (charsets === null) return lenientText.decode(statement);
  const read = textReaderOf(new ByteReader(charsets).u16()) ?? readUtf8;
  return read(Buffer.from(statement), 0, statement.length);
}
