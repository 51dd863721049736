import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { RowRefusal } from '../../../mysql-bridge/replication/replay/careful-form.ts';
import type { FeedOutput } from '../../../mysql-bridge/replication/source/event-feed.ts';
import { MySqlServerError } from '../../../mysql-bridge/server/errors.ts';
import type { AttemptSession } from './attempt-session.ts';
import type { FollowState, SourceTransaction } from './follow-state.ts';
import { ConnectionLost } from './interruptions.ts';
import { type RowCommand, RowStatements } from './row-statements.ts';
import { claimSql, stateSql } from './stored-position.ts';

export interface RowBatchOptions {
  readonly writer: AttemptSession;
  /** The number of batches that were committed before this one. */
  readonly number: number;
  /** Statements that run before the transaction. */
  readonly setup: readonly string[];
  readonly isCareful: boolean;
}

/** Each command waits for the quorum. With 256 KiB, the leader needs 70% more CPU time. */
const commandBytes = 2 * 1024 * 1024;
const namedTablesMax = 5;

/** The cluster has refused a row of one of these transactions. */
export class RowsRefused extends Error implements RowRefusal {
  readonly number: number;
  readonly position: number;
  readonly transactions: readonly SourceTransaction[];

  constructor(cause: MySqlServerError, position: number, { transactions, tables }: RowBatch) {
    const hint =
      cause.serverErrorNumber === ErrorNumber.unknownError
        ? ', as it does for a column of another type or character set'
        : '';
    const names = [...tables].slice(0, namedTablesMax).join(' or ');
    super(`the cluster refused a row of ${names} with ${cause.message}${hint}`, { cause });
    this.number = cause.serverErrorNumber ?? 0;
    this.position = position;
    this.transactions = transactions;
  }
}

/**
 * One transaction of the cluster, with the rows of many source transactions and the position after
 * them. The server runs one command while the next is prepared, and nothing more is held.
 */
export class RowBatch implements FeedOutput {
  readonly transactions: SourceTransaction[] = [];
  readonly tables = new Set<string>();
  readonly #options: RowBatchOptions;
  readonly #statements: RowStatements;
  /** The commands that were sent last; null before the transaction has begun. */
  #running: Promise<void> | null = null;
  #bytes = 0;
  #eventParts: Uint8Array[] = [];
  #eventBytesLeft = 0;

  constructor(options: RowBatchOptions) {
    this.#options = options;
    this.#statements = new RowStatements(options.isCareful);
  }

  get bytes(): number {
    return this.#bytes;
  }

  beginEvent(size: number): void {
    this.#bytes += size;
    this.#eventBytesLeft = size;
  }

  write(bytes: Uint8Array): void {
    this.#eventParts.push(bytes);
    this.#eventBytesLeft -= bytes.length;
    if (this.#eventBytesLeft > 0) return;
    const isWhole = this.#eventParts.length === 1 && Buffer.isBuffer(bytes);
    this.#statements.addEvent(isWhole ? bytes : Buffer.concat(this.#eventParts));
    this.#eventParts = [];
  }

  addSql(sql: string): void {
    this.#statements.addSql(sql);
  }

  isFull(): boolean {
    return this.#statements.bytes >= commandBytes;
  }

  async flush(): Promise<void> {
    const commands = this.#statements.take();
    await (this.#running ?? this.#begin());
    this.#running = this.#send(commands);
    // The next flush, or the commit, reports a failure.
    this.#running.catch(() => undefined);
  }

  keepAlive(): Promise<void> {
    return Promise.resolve();
  }

  async commit(state: FollowState): Promise<void> {
    await this.flush();
    await this.#running;
    // Row events have set the session's clock to their own time.
    await this.#options.writer.change(['SET timestamp = DEFAULT', stateSql(state), 'COMMIT']);
  }

  async #begin(): Promise<void> {
    const { writer, number, setup } = this.#options;
    if ((await writer.change([...setup, 'BEGIN', claimSql(number)])) !== 1)
      throw new ConnectionLost('cluster', 'another session has changed the stored position');
  }

  async #send(commands: readonly RowCommand[]): Promise<void> {
    for (const { sql, position } of commands) {
      try {
        await this.#options.writer.run(sql);
      } catch (thrown) {
        if (!(thrown instanceof MySqlServerError)) throw thrown;
        throw new RowsRefused(thrown, position, this);
      }
    }
  }
}
