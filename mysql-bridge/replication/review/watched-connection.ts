import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { OperationalError } from '../../../base/errors.ts';
import { withinDeadline } from '../../../base/within-deadline.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { readSessionIds } from '../../server/sessions/process-list.ts';

// All commits wait while the review asks a question. One of them may hold a lock that the question
// needs: an account statement locks the privileges, without which no view of `information_schema`
// can be read. So a question that waits for a lock is given up, and one that is slow is not.

export type Ask = (
  sql: string,
  values?: readonly (string | number)[],
) => Promise<readonly SqlRow[]>;

const timeoutMs = scaledDeadline(10_000);
const firstPollMs = 10;
/** The lock may have just been released, with the answer to the earlier question on its way. */
const graceMs = scaledDeadline(100);

export class ReviewBlockedError extends OperationalError {
  override readonly name = 'ReviewBlockedError';
}

export interface WatchedConnectionOptions {
  readonly connection: SqlConnection;
  /** Another connection, which sees what the first one waits for. */
  readonly watcher: SqlConnection;
  /** For how long a question may wait for a lock. */
  readonly patienceMs: number;
  readonly clock: Clock;
}

/** A connection that runs one series of questions at a time, and gives up on a lock. */
export class WatchedConnection {
  readonly #options: WatchedConnectionOptions;
  #turn: Promise<unknown> = Promise.resolve();
  /** The end of a question that was given up. While it waits, so would all later ones. */
  #givenUp: Promise<void> | null = null;

  constructor(options: WatchedConnectionOptions) {
    this.#options = options;
  }

  /** Runs `work` when all earlier work has ended. A session's settings last until `work` ends. */
  inTurn<Result>(work: (ask: Ask) => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(() => {
      let session: number | null = null;
      return work(async (sql, values = []) => {
        const rows = await this.#ask(sql, values);
        session ??= this.#options.connection.threadId;
        if (session !== this.#options.connection.threadId) throw blocked('its connection was lost');
        return rows;
      });
    });
    this.#turn = result.catch(() => undefined);
    return result;
  }

  async #ask(sql: string, values: readonly (string | number)[]): Promise<readonly SqlRow[]> {
    const { clock, connection, patienceMs } = this.#options;
    if (this.#givenUp !== null && !(await withinDeadline(this.#givenUp, graceMs, clock)))
      throw blocked('it waits for a lock');
    const answer = connection.query(sql, { values, timeoutMs });
    const answered = answer.then(() => undefined);
    let lockedMs = 0;
    for (let pollMs = firstPollMs; !(await withinDeadline(answered, pollMs, clock)); pollMs *= 2) {
      lockedMs = (await this.#waitsForLock()) ? lockedMs + pollMs : 0;
      if (lockedMs < patienceMs) continue;
      this.#givenUp = Promise.allSettled([answer]).then(() => {
        this.#givenUp = null;
      });
      throw blocked('it waits for a lock');
    }
    return await answer;
  }

  async #waitsForLock(): Promise<boolean> {
    const { connection, watcher } = this.#options;
    const waiting = await readSessionIds(
      (sql) => watcher.query(sql, { timeoutMs }),
      (row) => /^Waiting for .*(?:lock|flush)$/.test(textOf(row, 'State')),
    );
    return waiting.has(connection.threadId ?? 0);
  }
}

function blocked(why: string): ReviewBlockedError {
  return new ReviewBlockedError('MYSQL_STATEMENT_TIMEOUT', `the question got no answer: ${why}`);
}
