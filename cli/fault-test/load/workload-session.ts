import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import type { Random } from '../../../base/random.ts';
import type { SqlAddress, SqlLogin } from '../../scratch/sql-target.ts';
import { connectTo } from '../../scratch/sql-target.ts';
import { Abandoned, DefiniteFailure } from './outcome.ts';
import { pause } from './rate.ts';

export interface SqlEndpoint extends SqlAddress {
  /** Its name in the history: a node's id, or the address. */
  readonly id: string;
}

export interface SqlSessionOptions {
  readonly endpoints: readonly SqlEndpoint[];
  readonly login: SqlLogin;
  readonly schema: string;
  readonly random: Random;
  /** These statements run on each new connection. */
  readonly setup: readonly string[];
  readonly statementTimeoutMs: number;
}

/** When and how a client disconnects during COMMIT. */
export interface Disconnect {
  readonly afterMs: number;
  leave(): void;
}

export type SqlValue = string | number | null;
export type WorkloadRow = RowDataPacket;

const retryPauseMs = 100;

/**
 * A session like an application's. It connects to a random endpoint, and never repeats a statement.
 * A paused node accepts connections but does not answer, so logins and statements have timeouts.
 */
export class WorkloadSession implements Disposable {
  readonly #options: SqlSessionOptions;
  #connection: Connection | null = null;
  #node = '';

  constructor(options: SqlSessionOptions) {
    this.#options = options;
  }

  /** The node it is connected to. */
  get node(): string {
    return this.#node;
  }

  /** Connects if necessary, and retries until it succeeds or the signal aborts. */
  async ready(signal: AbortSignal): Promise<'kept' | 'new' | 'stopped'> {
    if (this.#connection !== null) return 'kept';
    while (!signal.aborted) {
      if (await this.#connect()) return 'new';
      await pause(retryPauseMs, signal);
    }
    return 'stopped';
  }

  async rows(sql: string, values: readonly SqlValue[] = []): Promise<readonly WorkloadRow[]> {
    const [rows] = await this.#open().query<RowDataPacket[]>(this.#statement(sql, values));
    return rows;
  }

  /** Returns the number of affected rows. */
  async change(sql: string, values: readonly SqlValue[] = []): Promise<number> {
    const [result] = await this.#open().query<ResultSetHeader>(this.#statement(sql, values));
    return result.affectedRows;
  }

  /**
   * Runs a transaction. A failure before COMMIT is sent is definite, and the caller classifies an
   * error of COMMIT. With `disconnect`, the client leaves during a COMMIT that takes long enough.
   */
  async transaction<Answer>(
    body: () => Promise<Answer>,
    disconnect: Disconnect | null = null,
  ): Promise<Answer> {
    let answer: Answer;
    try {
      await this.change('BEGIN');
      answer = await body();
    } catch (cause) {
      await this.#rollBack();
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new DefiniteFailure(`before commit: ${reason}`, { cause });
    }
    const commit = this.change('COMMIT');
    if (disconnect !== null) await disconnectUnlessDone(commit, disconnect);
    await commit;
    return answer;
  }

  /**
   * Runs `body` in a transaction that never commits, unless the transaction cannot begin. The
   * session turns `confirmOnce` off, which promises nothing for such a transaction.
   */
  async rolledBack(body: () => Promise<unknown>): Promise<void> {
    try {
      await this.change('SET @binraft_confirm_once = 0');
      await this.change('BEGIN');
    } catch {
      this.drop();
      return;
    }
    await body();
    await this.#rollBack();
  }

  /** Closes the connection, even during a statement. */
  drop(): void {
    this.#connection?.destroy();
    this.#connection = null;
  }

  [Symbol.dispose](): void {
    this.drop();
  }

  async #connect(): Promise<boolean> {
    const { endpoints, login, schema: database, random, setup } = this.#options;
    const endpoint = endpoints[random.below(0, endpoints.length)];
    if (endpoint === undefined) return false;
    try {
      const connection = await connectTo(endpoint, login, { database, supportBigNumbers: true });
      // A statement on a closed connection would count as unknown, although it was never sent.
      connection.on('error', () => this.#forget(connection));
      connection.on('end', () => this.#forget(connection));
      this.#connection = connection;
      this.#node = endpoint.id;
      for (const sql of setup) await this.change(sql);
      return true;
    } catch {
      this.drop();
      return false;
    }
  }

  /** The connection closes by itself. `destroy` would leave a statement waiting for its timeout. */
  #forget(connection: Connection): void {
    if (this.#connection === connection) this.#connection = null;
  }

  /** If ROLLBACK fails, closing the connection makes the server roll back. */
  async #rollBack(): Promise<void> {
    try {
      await this.change('ROLLBACK');
    } catch {
      this.drop();
    }
  }

  #open(): Connection {
    if (this.#connection === null) throw new DefiniteFailure('the connection was already closed');
    return this.#connection;
  }

  #statement(
    sql: string,
    values: readonly SqlValue[],
  ): { sql: string; values: SqlValue[]; timeout: number } {
    return { sql, values: [...values], timeout: this.#options.statementTimeoutMs };
  }
}

async function disconnectUnlessDone(
  commit: Promise<unknown>,
  { afterMs, leave }: Disconnect,
): Promise<void> {
  let isOver = false;
  const record = (): void => {
    isOver = true;
  };
  commit.then(record, record);
  await delay(afterMs);
  if (isOver) return;
  leave();
  throw new Abandoned('the client went away in COMMIT');
}
