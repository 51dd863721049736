import { after, type Clock } from '../../../base/clock.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { type ProgressOptions, whileProgressing } from '../../../base/progress-deadline.ts';
import { MySqlServerError } from '../errors.ts';
import { openMysql2Session } from './mysql2-session.ts';
import type { OpenSqlSession, SqlRow, SqlSession, SqlSessionTarget } from './sql-session.ts';

export interface StatementDeadline {
  readonly timeoutMs: number;
  /** With this, `timeoutMs` limits only the time without progress. */
  readonly progress?: ProgressOptions['progress'] | undefined;
}

/**
 * A connection for statements with small results, which run one at a time. It opens on first use,
 * and again after it was lost. A timeout drops the connection, because the response might still
 * arrive.
 */
export class SqlConnection {
  readonly #target: SqlSessionTarget;
  readonly #clock: Clock;
  readonly #openSession: OpenSqlSession;
  #session: SqlSession | null = null;
  #opening: Promise<SqlSession> | null = null;
  /**
   * One promise per running statement, rejected at its deadline or when the connection is dropped,
   * because mysql2 never settles the statements of a destroyed connection. A shared promise would
   * leak every result that was raced against it.
   */
  readonly #waiting = new Set<PromiseWithResolvers<never>>();
  #isClosed = false;

  constructor(
    target: SqlSessionTarget,
    clock: Clock,
    openSession: OpenSqlSession = openMysql2Session,
  ) {
    this.#target = target;
    this.#clock = clock;
    this.#openSession = openSession;
  }

  /** The server's number for this connection, as KILL takes it; null while it is not open. */
  get threadId(): number | null {
    return this.#session?.threadId ?? null;
  }

  async open(options: { readonly timeoutMs: number }): Promise<void> {
    await this.#withDeadline(options, 'connect', () => this.#opened(options.timeoutMs));
  }

  /**
   * Runs one statement; `?` stand for `values`. Rejects with MYSQL_STATEMENT_TIMEOUT when its
   * outcome is unknown, MYSQL_STATEMENT_FAILED when the server answered with an error,
   * MYSQL_NOT_RUNNING when it cannot be reached.
   */
  async query(
    sql: string,
    options: StatementDeadline & { readonly values?: readonly (string | number)[] },
  ): Promise<readonly SqlRow[]> {
    // Messages name only the first words, because the rest may contain a secret (S2).
    const statement = sql
      .replace(/\/\*\+.*?\*\/ /, '')
      .split(' ')
      .slice(0, 3)
      .join(' ');
    return await this.#withDeadline(options, statement, async () => {
      const session = await this.#opened(options.timeoutMs);
      try {
        return await session.query(sql, options.values ?? []);
      } catch (error) {
        throw this.#explained(error, statement);
      }
    });
  }

  /**
   * Ends the connection at once, and whatever waits on it. Later statements are refused.
   * Idempotent.
   */
  close(): void {
    this.#isClosed = true;
    this.#drop('the connection was closed');
  }

  #opened(timeoutMs: number): Promise<SqlSession> {
    if (this.#isClosed) return Promise.reject(notRunning('the connection was closed'));
    if (this.#session !== null) return Promise.resolve(this.#session);
    return this.#opening ?? this.#beginOpening(timeoutMs);
  }

  #beginOpening(timeoutMs: number): Promise<SqlSession> {
    const opening = this.#open(timeoutMs).then(
      (session) => {
        if (this.#opening === opening) {
          this.#session = session;
          this.#opening = null;
          return session;
        }
        // The connection was dropped while it opened, and its waiting statements were already
        // rejected.
        session.destroy();
        throw notRunning('the connection was dropped');
      },
      (error: unknown) => {
        if (this.#opening === opening) this.#opening = null;
        throw error;
      },
    );
    this.#opening = opening;
    return opening;
  }

  async #open(timeoutMs: number): Promise<SqlSession> {
    const { endpoint } = this.#target;
    let opened: SqlSession | null = null;
    const onEnd = (): void => {
      if (this.#session === opened) this.#session = null;
    };
    try {
      opened = await this.#openSession(this.#target, { timeoutMs, onEnd });
      return opened;
    } catch (error) {
      const address = endpoint.kind === 'socket' ? endpoint.path : `127.0.0.1:${endpoint.port}`;
      throw notRunning(`no connection to mysqld at ${address}: ${messageOf(error)}`, error);
    }
  }

  #explained(error: unknown, statement: string): MySqlServerError {
    const message = `${statement}: ${messageOf(error)}`;
    const number = numberOf(error);
    if (number.serverErrorNumber !== undefined) {
      const details = { cause: withoutStatement(error), ...number };
      return new MySqlServerError('MYSQL_STATEMENT_FAILED', message, details);
    }
    this.#drop('the connection was lost');
    return notRunning(message, error);
  }

  /**
   * One deadline over connecting, waiting in line, and the statement: a stopped server answers none
   * of them.
   */
  async #withDeadline<Result>(
    { timeoutMs, progress }: StatementDeadline,
    statement: string,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const givenUp = Promise.withResolvers<never>();
    this.#waiting.add(givenUp);
    const giveUp = (what: string): void => {
      const message = `${statement}: no ${what} within ${timeoutMs} ms`;
      givenUp.reject(new MySqlServerError('MYSQL_STATEMENT_TIMEOUT', message));
    };
    const clock = this.#clock;
    const stopTimer = progress ? null : after(clock, timeoutMs, () => giveUp('answer'));
    try {
      const answer = Promise.race([work(), givenUp.promise]);
      if (progress && !(await whileProgressing(answer, { stallMs: timeoutMs, progress, clock })))
        giveUp('progress');
      return await answer;
    } catch (error) {
      if (codeOf(error) === 'MYSQL_STATEMENT_TIMEOUT') this.#drop('an earlier answer is overdue');
      throw error;
    } finally {
      this.#waiting.delete(givenUp);
      stopTimer?.();
    }
  }

  #drop(reason: string): void {
    this.#session?.destroy();
    this.#session = null;
    this.#opening = null;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const { reject } of waiting) reject(notRunning(reason));
  }
}

function notRunning(message: string, cause?: unknown): MySqlServerError {
  return new MySqlServerError('MYSQL_NOT_RUNNING', message, {
    cause: withoutStatement(cause),
    retryable: true,
    ...numberOf(cause),
  });
}

/**
 * mysql2 attaches the whole statement to its errors. Remove it, so that no password is logged (S2).
 */
function withoutStatement(error: unknown): unknown {
  if (typeof error === 'object' && error !== null) Reflect.deleteProperty(error, 'sql');
  return error;
}

/** MySQL's error number, when the server itself answered with an error. */
function numberOf(error: unknown): { readonly serverErrorNumber?: number } {
  if (typeof error !== 'object' || error === null) return {};
  const hasState = 'sqlState' in error && typeof error.sqlState === 'string';
  if (!hasState || !('errno' in error) || typeof error.errno !== 'number') return {};
  return { serverErrorNumber: error.errno };
}
