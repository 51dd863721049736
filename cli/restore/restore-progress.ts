import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf } from '../../base/errors.ts';
import { ProgressDeadline } from '../../base/progress-deadline.ts';
import type { ReadableLog } from '../../mysql-bridge/replication/ledger/log-reader.ts';
import type { MySqlServer } from '../../mysql-bridge/server/mysql-server.ts';
import { BackupError } from '../../node/backup/errors.ts';

/** A restore, a rescue or a proof fails when it has made no progress for this long. */
export const stallMs: number = scaledDeadline(5 * 60_000);
export const stallText: string = `no progress for ${stallMs / 60_000} minutes`;

/** A step that takes less time shows no progress. */
export const briefMs = 3000;
const retryMs = 1000;
const unanswered: readonly unknown[] = ['MYSQL_STATEMENT_TIMEOUT', 'MYSQL_NOT_RUNNING'];

export interface RestoreProgressParts {
  readonly server: Pick<MySqlServer, 'progress'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Watches a server that applies a log. Progress is its activity, or a read of that log. */
export class RestoreProgress implements Disposable {
  readonly #parts: RestoreProgressParts;
  readonly #deadline: ProgressDeadline;
  #isOver = false;

  constructor(parts: RestoreProgressParts) {
    this.#parts = parts;
    this.#deadline = new ProgressDeadline(stallMs, parts.clock);
  }

  advance(): void {
    this.#deadline.advance();
  }

  /** The same log, whose reads count as progress. */
  watched(log: ReadableLog): ReadableLog {
    return {
      get status(): ReadableLog['status'] {
        return log.status;
      },
      onProgress: (listener) => log.onProgress(listener),
      read: (range) => log.read(range).finally(() => this.advance()),
    };
  }

  /**
   * Repeats a question that a busy server leaves unanswered. Rejects with RESTORE_INCOMPLETE when
   * the restore was stopped or has stalled.
   */
  async ask<Answer>(question: () => Promise<Answer>): Promise<Answer> {
    const { server, clock, signal } = this.#parts;
    for (;;) {
      if (signal.aborted || this.#isOver)
        throw incomplete('it was stopped; run the same command again to continue');
      this.#deadline.observe(server.progress ?? null);
      if (this.#deadline.hasPassed)
        throw incomplete(`it has made ${stallText}; run the same command again to continue`);
      try {
        return await question();
      } catch (thrown) {
        if (!unanswered.includes(codeOf(thrown))) throw thrown;
      }
      await clock.delay(retryMs);
    }
  }

  [Symbol.dispose](): void {
    this.#isOver = true;
  }
}

export function incomplete(reason: string): BackupError {
  return new BackupError('RESTORE_INCOMPLETE', `the server has not got everything: ${reason}`);
}
