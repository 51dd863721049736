import { escape as quote } from 'mysql2';
import { fromUtf8 } from '../../../base/bytes.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { type LimitsRemedy, remedyIn } from '../../replication/review/own-limits.ts';
import type { EventManagerParts } from '../events/event-manager.ts';
import { readBackwards } from '../events/log-tail.ts';

type Parts = Pick<EventManagerParts, 'connect' | 'log' | 'logger'>;

const options = { timeoutMs: scaledDeadline(30_000) };
/** A primary may not have undone what accounts did this long before its last commit. */
const unrestoredMsMax = scaledDeadline(10_000);

/**
 * Restores the limits that an account has changed, and ends that connection if it is on this
 * server. MySQL's lock on the accounts makes this wait for the change. Never rejects.
 */
export async function restoreLimits(
  { connect, logger }: Pick<Parts, 'connect' | 'logger'>,
  { account, attribute }: LimitsRemedy,
  connectionId: number | null,
): Promise<void> {
  const connection = connect();
  try {
    await connection.query(`${remedyHead(account)} ${quote(attribute)}`, options);
    logger.warn('account-settings-restored', { account });
    if (connectionId !== null)
      await connection.query(`KILL ${connectionId}`, options).catch(() => undefined);
  } catch (thrown) {
    if (codeOf(thrown) !== 'MYSQL_NOT_RUNNING')
      logger.warn('accounts-not-read', { reason: messageOf(thrown) });
  } finally {
    connection.close();
  }
}

/** Makes a new primary restore the limits that the former one had no time for. */
export class LimitsManager {
  readonly #parts: Parts;
  #isStopped = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  prepare(): Promise<void> {
    return Promise.resolve();
  }

  /** Clients do not wait for the search of the log. */
  start(): Promise<void> {
    this.restoreOwed().catch((thrown: unknown) =>
      this.#parts.logger.warn('accounts-not-read', { reason: messageOf(thrown) }),
    );
    return Promise.resolve();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async restoreOwed(): Promise<void> {
    for (const remedy of await this.#owed())
      if (!this.#isStopped) await restoreLimits(this.#parts, remedy, null);
  }

  /** Oldest first. Only an administrator or a node can change attributes without a password. */
  async #owed(): Promise<readonly LimitsRemedy[]> {
    const { log } = this.#parts;
    const owed: LimitsRemedy[] = [];
    const later: string[] = [];
    let sinceMs: number | null = null;
    for await (const { commitMs, query } of readBackwards(log, log.status.commitIndex)) {
      sinceMs ??= commitMs - unrestoredMsMax;
      if (commitMs < sinceMs || this.#isStopped) break;
      const text = query === null ? '' : fromUtf8(query.statement);
      if (!text.startsWith('ALTER USER ')) continue;
      const remedy = remedyIn(text);
      if (remedy === null) later.push(text);
      else if (!later.some((one) => one.startsWith(remedyHead(remedy.account))))
        owed.unshift(remedy);
    }
    return owed;
  }
}

/** MySQL logs the statement with the same beginning. */
function remedyHead(account: string): string {
  return `ALTER USER ${account} ATTRIBUTE`;
}
