import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf } from '../../../base/errors.ts';
import { type TableName, textSql } from '../../formats/sql/table-sql.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';

const timeoutMs = scaledDeadline(10_000);
/** The longest delay that a timer takes. The node that asked ends a statement that has stalled. */
const endlessMs = 2 ** 31 - 1;
/** A comparison blocks DDL on its table for about this long. */
const pollMs = 300;

/** Runs statements whose duration grows with the data, and watches them from another connection. */
export class WatchedReads {
  readonly #clock: Clock;
  readonly #connect: () => SqlConnection;
  /** The server's ids of the connections on which a statement is running. */
  readonly #running = new Set<number>();
  #progress = 0;

  constructor(connect: () => SqlConnection, clock: Clock) {
    this.#connect = connect;
    this.#clock = clock;
  }

  /** Grows for as long as statements end or read rows. */
  get progress(): number {
    return this.#progress;
  }

  /** Kills the statement as soon as another session waits for a lock on `table`. */
  async read(
    sql: string,
    on: { readonly reader: SqlConnection; readonly watcher: SqlConnection },
    table: TableName | null,
  ): Promise<readonly SqlRow[]> {
    const threadId = on.reader.threadId ?? 0;
    const watch = new AbortController();
    let watching: Promise<void> | undefined;
    // Most statements end before the first poll, and starting a watch would cost more than they do.
    const stopTimer = after(this.#clock, pollMs, () => {
      watching = this.#watch({ watcher: on.watcher, threadId, table }, watch.signal);
    });
    this.#running.add(threadId);
    try {
      return await on.reader.query(sql, { timeoutMs: endlessMs });
    } finally {
      this.#progress += 1;
      this.#running.delete(threadId);
      stopTimer();
      if (watching !== undefined) watch.abort();
      await watching;
    }
  }

  /** MySQL finishes a statement even when its connection is closed, which may take hours. */
  killRunning(): void {
    for (const threadId of this.#running) {
      const connection = this.#connect();
      // If this fails, the statement or the server has ended already.
      connection
        .query(`KILL ${threadId}`, { timeoutMs })
        .catch(() => undefined)
        .finally(() => connection.close());
    }
  }

  async #watch(
    what: { watcher: SqlConnection; threadId: number; table: TableName | null },
    signal: AbortSignal,
  ): Promise<void> {
    const { watcher, threadId, table } = what;
    let rowsRead = '';
    try {
      for (;;) {
        const [row] = await watcher.query(watchSql(threadId, table), { timeoutMs });
        if (textOf(row, 'rows_read') !== rowsRead) this.#progress += 1;
        rowsRead = textOf(row, 'rows_read');
        if (!signal.aborted && textOf(row, 'is_awaited') === '1') break;
        await this.#clock.delay(pollMs, { signal });
      }
      await watcher.query(`KILL QUERY ${threadId}`, { timeoutMs });
    } catch (thrown) {
      // The statement has ended; or the server has, and then the statement says so.
      if (!signal.aborted && codeOf(thrown) === undefined) throw thrown;
    }
  }
}

function watchSql(threadId: number, table: TableName | null): string {
  const awaited =
    table === null
      ? '0'
      : `EXISTS (SELECT 1 FROM performance_schema.metadata_locks
          JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
          WHERE LOCK_STATUS = 'PENDING' AND NOT PROCESSLIST_ID <=> ${threadId}
            AND OBJECT_SCHEMA = ${textSql(table.schema)} AND OBJECT_NAME = ${textSql(table.name)})`;
  return `SELECT ${awaited} AS is_awaited,
    (SELECT SUM(VARIABLE_VALUE) FROM performance_schema.status_by_thread
      WHERE VARIABLE_NAME LIKE 'Handler_read%' AND THREAD_ID = PS_THREAD_ID(${threadId})) AS rows_read`;
}
