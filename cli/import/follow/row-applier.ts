import type { Clock } from '../../../base/clock.ts';
import { decodeEventHeader } from '../../../mysql-bridge/formats/binlog/event-header.ts';
import { EventType } from '../../../mysql-bridge/formats/binlog/event-types.ts';
import { readQueryStatus } from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { mappedName } from '../../../mysql-bridge/formats/rows/table-map.ts';
import { ApplierCatalog } from '../../../mysql-bridge/replication/replay/applier-catalog.ts';
import { bodyOf, queryOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import type { FedTable } from '../../../mysql-bridge/replication/replay/fed-table.ts';
import { FedTransaction } from '../../../mysql-bridge/replication/replay/fed-transaction.ts';
import type { RowGuess } from '../../../mysql-bridge/replication/replay/row-guess.ts';
import { loggedZoneOf } from '../../../mysql-bridge/replication/replay/settings/row-settings.ts';
import { SettingsFinder } from '../../../mysql-bridge/replication/replay/settings/settings-finder.ts';
import type { ZoneHints } from '../../../mysql-bridge/replication/replay/settings/zone-hints.ts';
import { recordSchema } from '../import-record.ts';
import type { AttemptSession } from './attempt-session.ts';
import type { BatchForms } from './batch-forms.ts';
import type { FollowProgress } from './follow-progress.ts';
import type { FollowState, SourceTransaction } from './follow-state.ts';
import { FollowStop } from './interruptions.ts';
import { RowBatch } from './row-batch.ts';
import { rowSessionSql } from './session-sql.ts';
import type { SourceEvent } from './source-events.ts';

export interface RowApplierOptions {
  readonly writer: AttemptSession;
  /** Reads definitions and tries settings while the writer is busy. */
  readonly reader: AttemptSession;
  /** The number of batches that are committed. */
  readonly batches: number;
  readonly forms: BatchForms;
  readonly hints: ZoneHints;
  readonly clock: Clock;
  readonly progress: FollowProgress;
  readonly onCommit: (state: FollowState) => void;
}

/** Each commit waits for the quorum, so it carries many source transactions. */
const batchBytes = 4 * 1024 * 1024;
const batchMs = 500;
/** NO_UNSIGNED_SUBTRACTION and PAD_CHAR_TO_FULL_LENGTH. Replicas take them from a batch's BEGIN. */
const batchModes = (1n << 6n) | (1n << 31n);

/** Applies row events in batches, with the rewrites that the cluster's own replicas get. */
export class RowApplier {
  readonly #options: RowApplierOptions;
  readonly #finder: SettingsFinder;
  #catalog: ApplierCatalog;
  #batches: number;
  #batch: { readonly rows: RowBatch; readonly settings: string; readonly dueMs: number } | null =
    null;
  #fed: FedTransaction | null = null;
  /** The numbers of the current transaction's savepoints, by name. Number 0 is its beginning. */
  readonly #savepoints = new Map<string, number>();

  constructor(options: RowApplierOptions) {
    const { reader, hints, clock } = options;
    this.#options = options;
    this.#batches = options.batches;
    this.#catalog = new ApplierCatalog(reader.run, new Set());
    this.#finder = new SettingsFinder(reader.run, hints, clock, {
      schema: recordSchema,
      settings: [],
    });
  }

  /** Whether the current source transaction has begun to write here. */
  get isInTransaction(): boolean {
    return this.#fed !== null;
  }

  get isCommitDue(): boolean {
    if (this.#batch === null) return false;
    const { rows, dueMs } = this.#batch;
    const { forms, clock } = this.#options;
    const isFull = rows.bytes >= batchBytes || rows.transactions.length >= forms.transactionsMax;
    return isFull || clock.monotonicMs() >= dueMs;
  }

  forgetDefinitions(): void {
    this.#catalog = new ApplierCatalog(this.#options.reader.run, new Set());
  }

  /** `begin` is the event BEGIN of the transaction. */
  async begin(transaction: SourceTransaction, begin: Buffer): Promise<void> {
    const { forms, hints, clock, progress } = this.#options;
    const { careful } = forms;
    const output = await this.#batchFor(begin);
    output.transactions.push(transaction);
    if (forms.has('savepoints')) output.addSql('SAVEPOINT s0');
    // The comparison with the source reads rows, and no index.
    const compare = (_: number, { cause }: RowGuess): Promise<void> =>
      Promise.resolve(cause === 'index' ? undefined : progress.noteUnverified());
    // The version and the log index matter only for DDL and for a node's own comparison.
    this.#fed = new FedTransaction(
      {
        output,
        catalog: this.#catalog,
        finder: this.#finder,
        hints,
        clock,
        compare,
        applierVersion: 0,
      },
      0,
      { careful, mayUseSql: careful?.form.sql !== 'never', isUnread: false },
    );
    await this.#fed.take(decodeEventHeader(begin), begin);
  }

  /** Takes a table map or a row event of an imported table. */
  async take({ header, event }: SourceEvent): Promise<void> {
    if (header.type === EventType.tableMap) {
      const { schema, name } = this.#catalog.cached(event) ?? (await this.#loadTable(event));
      this.#batch?.rows.tables.add(`${schema}.${name}`);
    }
    if (this.#fed?.needsWhole(header, event)) await this.#fed.take(header, event);
    else await this.#fed?.pass(header, event);
    if (this.#batch?.rows.isFull()) await this.#batch.rows.flush();
  }

  endStatement(): void {
    this.#fed?.endRows();
  }

  setSavepoint(name: string): void {
    if (this.#fed === null || !this.#options.forms.has('savepoints')) return;
    const number = this.#savepoints.get(name) ?? this.#savepoints.size + 1;
    this.#savepoints.set(name, number);
    this.#batch?.rows.addSql(`SAVEPOINT s${number}`);
  }

  /** An unknown savepoint was set before the first rows. Null undoes the whole transaction too. */
  rollBackTo(name: string | null): void {
    if (this.#fed === null) return;
    this.#options.forms.require('savepoints');
    const number = name === null ? 0 : (this.#savepoints.get(name) ?? 0);
    this.#batch?.rows.addSql(`ROLLBACK TO s${number}`);
  }

  endTransaction(): void {
    this.endStatement();
    this.#fed = null;
    this.#savepoints.clear();
  }

  /** Commits the rows so far, if there are any, together with the state. */
  async commit(): Promise<void> {
    const { forms, onCommit } = this.#options;
    const rows = this.#batch?.rows ?? this.#newBatch([]);
    const { state } = this.#options.progress;
    await rows.commit(state);
    this.#batch = null;
    this.#batches += 1;
    forms.pass(rows.transactions.length);
    onCommit(state);
  }

  /** The cluster's binlog has one set of settings for a batch, so others begin a new batch. */
  async #batchFor(begin: Buffer): Promise<RowBatch> {
    const { forms, hints, clock } = this.#options;
    const { statusVariables } = queryOf(begin);
    const zone = forms.has('zones')
      ? (forms.careful?.form.zone ?? loggedZoneOf(statusVariables) ?? hints.likely)
      : null;
    const settings = `${zone} ${readQueryStatus(statusVariables).sqlMode & batchModes}`;
    if (this.#batch !== null && this.#batch.settings !== settings) await this.commit();
    this.#batch ??= {
      rows: this.#newBatch([rowSessionSql(statusVariables, zone)]),
      settings,
      dueMs: clock.monotonicMs() + batchMs,
    };
    return this.#batch.rows;
  }

  #newBatch(setup: readonly string[]): RowBatch {
    const { writer, forms } = this.#options;
    return new RowBatch({
      writer,
      number: this.#batches,
      setup,
      isCareful: forms.careful !== null,
    });
  }

  /** MySQL would apply rows to a table with more or fewer columns, and say nothing. */
  async #loadTable(map: Buffer): Promise<FedTable> {
    const table = await this.#catalog.load(map);
    if (table.computed?.hiddenIndexes.length) this.#options.forms.require('zones');
    if (table.definition !== null) return table;
    const { schema, name } = mappedName(bodyOf(map));
    const reason = `the cluster has no table ${schema}.${name} with the columns that the source has logged`;
    const remedy =
      'Give the table the same definition on both sides. If it has columns in the date format of MySQL 5.5, rebuild it at the source, and start over';
    throw new FollowStop(reason, remedy, 'resume');
  }
}
