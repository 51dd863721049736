import { fromUtf8 } from '../../../base/bytes.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { readQueryStatus } from '../../formats/binlog/query-status.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { EventManagerParts } from '../events/event-manager.ts';
import { readBackwards } from '../events/log-tail.ts';
import { type Histogram, HistogramCatalog, type HistogramRecord } from './histogram-catalog.ts';
import {
  type ColumnName,
  type HistogramChange,
  readHistogramStatement,
} from './histogram-statement.ts';

const killTimeoutMs = scaledDeadline(1000);
/** Clients wait at most this long for the histograms. The rest is loaded beside them. */
const loadDeadlineMs = scaledDeadline(100);
/** A primary may not have recorded what it did this long before its last commit. */
const unrecordedMsMax = scaledDeadline(3000);
/** A histogram that crashes a server must not crash every new primary. */
const attemptsMax = 2;

/** Gives a new primary the histograms of the former one, and records them for the next. */
export class HistogramManager {
  readonly #parts: EventManagerParts;
  readonly #connection: SqlConnection;
  readonly #catalog: HistogramCatalog;
  readonly #stopped = new AbortController();
  readonly #loaded = Promise.withResolvers<void>();
  /** The log's end before this primary wrote anything. */
  #lastIndex: LogIndex = logIndex(0);
  /** The histograms that this server had before it served clients. */
  #former: readonly Histogram[] | null = null;
  #isRestored = false;
  #hasHistograms = false;
  #task: ScheduledTask | null = null;

  constructor(parts: EventManagerParts) {
    this.#parts = parts;
    this.#connection = parts.connect();
    this.#catalog = new HistogramCatalog(this.#connection);
  }

  /** Opens the connection, and makes the server load its view of the histograms. */
  async prepare(): Promise<void> {
    await this.#catalog.histograms().catch(() => undefined);
  }

  /** Never rejects: what fails is tried again, and shows in the status if it keeps failing. */
  async start(): Promise<void> {
    const { clock, log } = this.#parts;
    this.#lastIndex = log.status.commitIndex;
    if (this.#stopped.signal.aborted) return;
    this.#task = schedule(this.#parts, 'histograms', {
      run: () => this.#poll().finally(this.#loaded.resolve),
      isUrgent: () => this.#hasHistograms,
      startsNow: true,
    });
    await withinDeadline(this.#loaded.promise, loadDeadlineMs, clock);
  }

  stop(): void {
    const { threadId } = this.#connection;
    this.#stopped.abort();
    void this.#task?.stop();
    this.#connection.close();
    if (this.#catalog.isAnalyzing && threadId !== null) void this.#kill(threadId);
  }

  /** A server that samples a table cannot become read-only, and ignores a closed connection. */
  async #kill(threadId: number): Promise<void> {
    const other = this.#parts.connect();
    await other.query(`KILL ${threadId}`, { timeoutMs: killTimeoutMs }).catch(() => undefined);
    other.close();
  }

  async #poll(): Promise<void> {
    // Recording first would replace the former primary's records with this server's histograms.
    if (!this.#isRestored) await this.#restore();
    this.#isRestored = true;
    const present = await this.#catalog.histograms();
    this.#hasHistograms = present.length > 0;
    const records = (await this.#catalog.records()) ?? [];
    for (const record of without(records, present, nameOf)) await this.#catalog.forget(record);
    for (const changed of without(present, records, versionOf)) await this.#catalog.record(changed);
  }

  async #restore(): Promise<void> {
    this.#former ??= await this.#catalog.histograms();
    const former = this.#former;
    const records = await this.#catalog.records();
    // Without records, the server's own histograms stay: those of an adoption or of version 0.5.0.
    for (const dropped of records === null ? [] : without(former, records, nameOf))
      if (await this.#isUntouched(dropped)) await this.#catalog.drop(dropped);
    for (const record of without(records ?? [], former, versionOf))
      if (await this.#isUntouched(record)) await this.#load(record, record.attempts);
    this.#loaded.resolve();
    // Most clusters have no histogram, and are spared the search of their log.
    if (records !== null || (await this.#catalog.hasAnalyzed()))
      await this.#repeat(await this.#unrecorded(records ?? []));
  }

  async #repeat(changes: readonly HistogramChange[]): Promise<void> {
    for (const { sampling, ...name } of changes) {
      if (sampling === null) await this.#catalog.drop(name);
      else {
        await this.#catalog.recordSampling(name, sampling);
        await this.#load(name, 0);
      }
    }
  }

  /** False if a client has already given the column a newer histogram. */
  async #isUntouched(name: ColumnName): Promise<boolean> {
    const present = await this.#catalog.histograms(name);
    return without(present, this.#former ?? [], versionOf).length === 0;
  }

  async #load(name: ColumnName, attempts: number): Promise<void> {
    const reason =
      attempts < attemptsMax
        ? await this.#catalog.load(name)
        : `${attempts} primaries have stopped while they loaded it`;
    if (reason === null) await this.#catalog.record(name);
  }

  /** The changes at the end of the log that are newer than all records, oldest first. */
  async #unrecorded(records: readonly HistogramRecord[]): Promise<readonly HistogramChange[]> {
    let sinceMs = records.reduce((newest, { recordedMs }) => Math.max(newest, recordedMs), 0);
    const changes: HistogramChange[] = [];
    for await (const { commitMs, query } of readBackwards(this.#parts.log, this.#lastIndex)) {
      sinceMs = Math.max(sinceMs, commitMs - unrecordedMsMax);
      if (commitMs < sinceMs || this.#stopped.signal.aborted) break;
      if (query === null || !/HISTOGRAM/i.test(fromUtf8(query.statement))) continue;
      const { sqlMode } = readQueryStatus(query.statusVariables);
      const session = { schema: fromUtf8(query.schema), sqlMode };
      changes.unshift(...readHistogramStatement(fromUtf8(query.statement), session));
    }
    return changes;
  }
}

function nameOf({ schema, table, column }: Histogram): string {
  return JSON.stringify([schema, table, column]);
}

function versionOf(histogram: Histogram): string {
  return nameOf(histogram) + histogram.version;
}

function without<Item extends Histogram>(
  items: readonly Item[],
  others: readonly Histogram[],
  keyOf: (histogram: Histogram) => string,
): readonly Item[] {
  const keys = new Set(others.map(keyOf));
  return items.filter((item) => !keys.has(keyOf(item)));
}
