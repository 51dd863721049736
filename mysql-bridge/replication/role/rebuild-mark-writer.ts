import type { Clock } from '../../../base/clock.ts';
import { messageOf, OperationalError } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { Logger } from '../../../base/logger.ts';
import type { MySqlServer, RebuildMark } from '../../server/mysql-server.ts';
import type { RebuildCause, RoleState } from './core/role-types.ts';
import { rebuildCauseOf } from './core/role-types.ts';

/**
 * The node is stopping, and the rebuild mark is not on disk. The next start would check the server
 * again, and might miss the fault.
 */
export class RebuildMarkError extends OperationalError {
  override readonly name = 'RebuildMarkError';

  constructor(finding: RebuildCause, cause: unknown) {
    const message = `the server could not be marked for rebuild: ${messageOf(cause)}; free or repair the disk, and before the next start move its data directory away, because ${finding.reason}`;
    super('MYSQL_CONDEMN_FAILED', message, { retryable: true, cause });
  }
}

/** Writes rebuild marks, one at a time. A graceful stop waits until the mark is durable. */
export class RebuildMarkWriter {
  readonly #server: Pick<MySqlServer, 'markForRebuild'>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** A mark that may not be on disk yet. */
  #pending: RebuildMark | null = null;
  #writing: Promise<void> = Promise.resolve();
  #wasPrimary = false;

  constructor(options: {
    readonly server: Pick<MySqlServer, 'markForRebuild'>;
    readonly clock: Clock;
    readonly logger: Logger;
  }) {
    this.#server = options.server;
    this.#clock = options.clock;
    this.#logger = options.logger;
  }

  roleChanged({ kind }: RoleState): void {
    if (kind === 'primary') this.#wasPrimary = true;
    else if (kind === 'joining' || kind === 'rebuilding') this.#wasPrimary = false;
  }

  /** Settles when the mark is durable, and rejects when it may not be. */
  async markForRebuild(finding: RebuildCause): Promise<void> {
    const { reason, gtids } = finding;
    const mark = {
      ...rebuildCauseOf(finding),
      atMs: this.#clock.wallMs(),
      wasPrimary: this.#wasPrimary,
    };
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
      throw new RebuildMarkError(pending, thrown);
    }
  }

  async #write(mark: RebuildMark): Promise<void> {
    try {
      await this.#server.markForRebuild(mark);
    } catch (thrown) {
      endOnAssertion(thrown);
      this.#logger.error('condemn-failed', { reason: messageOf(thrown) });
      throw thrown;
    }
    if (this.#pending === mark) this.#pending = null;
  }
}
