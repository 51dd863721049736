import type { Clock } from '../../../base/clock.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import type { CondemnedMark, MySqlServer } from '../server/mysql-server.ts';
import type { Condemnation } from './core/role-types.ts';
import { condemnationOf } from './core/role-types.ts';

/**
 * A condemnation is in memory alone, and this node ends: the next start would judge anew, and may
 * not see what this one saw.
 */
export class CondemnError extends OperationalError {
  override readonly name = 'CondemnError';

  constructor(condemnation: Condemnation, cause: unknown) {
    const message = `the mark of a condemned server could not be written: ${messageOf(cause)}; free or mend the disk, and before the next start move its data folder away, because ${condemnation.reason}`;
    super('MYSQL_CONDEMN_FAILED', message, { retryable: true, cause });
  }
}

/** Makes condemnations durable, one at a time, and lets no node end in good order before that. */
export class MarkKeeper {
  readonly #server: Pick<MySqlServer, 'condemn'>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** Found, and not known to be on disk. */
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
  async condemn(condemnation: Condemnation): Promise<void> {
    const { reason, gtids } = condemnation;
    const mark = { ...condemnationOf(condemnation), atMs: this.#clock.wallMs() };
    this.#logger.error('server-condemned', { reason, gtids });
    this.#pending = mark;
    const written = this.#writing.then(() => this.#write(mark));
    this.#writing = written.catch(() => undefined);
    await written;
  }

  /**
   * What is under way is awaited, and what failed tried once more. Rejects MYSQL_CONDEMN_FAILED.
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
