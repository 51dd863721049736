import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { VerificationParts } from './verification-parts.ts';

const timeoutMs = scaledDeadline(5000);
/** A transaction is in the log a moment before the primary has committed it. */
const commitWaitSeconds = 1;
/** During a migration, one flush covers the statements of this period. */
const pauseMs = 20;

/**
 * Flushes the primary's redo log without waiting for InnoDB, which does so once a second. After a
 * power loss the primary then has its own result of a transaction that may not replay.
 */
export class RedoFlusher {
  readonly #parts: Pick<VerificationParts, 'bridge' | 'clock' | 'connect' | 'ledger' | 'logger'>;
  #connection: SqlConnection | null = null;
  #isWanted = false;
  #isFlushing = false;

  constructor(parts: VerificationParts) {
    this.#parts = parts;
  }

  /** Makes everything durable that is committed by now. Does nothing on a replica. */
  request(): void {
    if (this.#parts.bridge.state.kind !== 'primary') return;
    this.#isWanted = true;
    if (!this.#isFlushing) void this.#flush();
  }

  /** A later request connects again. */
  disconnect(): void {
    this.#isWanted = false;
    this.#connection?.close();
    this.#connection = null;
  }

  async #flush(): Promise<void> {
    const { clock, connect, ledger, logger } = this.#parts;
    this.#isFlushing = true;
    while (this.#isWanted) {
      this.#isWanted = false;
      this.#connection ??= connect();
      const connection = this.#connection;
      try {
        const values = [ledger.committed.toString(), commitWaitSeconds];
        await connection.query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS is_late', {
          values,
          timeoutMs,
        });
        await connection.query('FLUSH LOCAL ENGINE LOGS', { timeoutMs });
      } catch (thrown) {
        endOnAssertion(thrown);
        if (connection === this.#connection)
          logger.warn('redo-not-flushed', { reason: messageOf(thrown) });
      }
      await clock.delay(pauseMs);
    }
    this.#isFlushing = false;
  }
}
