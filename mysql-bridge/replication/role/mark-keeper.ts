import type { Clock } from '../../../base/clock.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import type { CondemnedMark, MySqlServer } from '../server/mysql-server.ts';
import type { Condemnation } from './core/role-types.ts';
import { condemnationOf } from './core/role-types.ts';

/**
 * The node is stopping, and the rebuild mark is not on disk. The next start would check the server
 * again, and might miss the fault.
 */
export class CondemnError extends OperationalError {
  override readonly name = 'CondemnError';

  constructor(finding: Condemnation, cause: unknown) {
    const message = `the mark of a condemned server could not be written: ${messageOf(cause)}; free or mend the disk, and before the next start move its data folder away, because ${finding.reason}`;
    super('MYSQL_CONDEMN_FAILED', message, { retryable: true, cause });
  }
}

/** Writes rebuild marks, one at a time. A graceful stop waits until the mark is durable. */
export class MarkKeeper {
  readonly #server: Pick<MySqlServer, 'condemn'>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** A mark that may not be on disk yet. */
  #pending: CondemnedMark | null = null;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: {
    readonly server: Pick<MySqlServer, 'condemn'>;
    readonly clock: Clock;
    readonly logger: Logger;
  }) {
    this.#server = options.server;
    this.#clock = options.clock;
    this.#logger = options.logger;
  }

  /** Settles when the mark is durable, and rejects when it may not be. */
  async condemn(finding: Condemnation): Promise<void> {
    const { reason, gtids } = finding;
    const mark = { ...condemnationOf(finding), atMs: this.#clock.wallMs() };
    this.#logger.error('server-condemned', { reason, gtids });
    this.#pending = mark;
    const written = this.#writing.then(() => this.#write(mark));
    this.#writing = written.catch(() => undefined);
    await written;
  }

  /**
   * Waits for a write in progress, and retries a failed one once. Rejects with
   * MYSQL_CONDEMN_FAILED.
   */
  async close(): Promise<void> {
    await this.#writing;
    const pending = this.#pending;
    if (pending === null) return;
    try {
      await this.#write(pending);
    } catch (thrown) {
      throw new CondemnError(pending, thrown);
    }
  }

  async #write(mark: CondemnedMark): Promise<void> {
    try {
      await this.#server.condemn(mark);
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#logger.error('condemn-failed', { reason: messageOf(thrown) });
      throw thrown;
    }
    if (this.#pending === mark) this.#pending = null;
  }
}
