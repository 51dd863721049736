import type { Clock } from '../base/clock.ts';
import { scaledDeadline } from '../base/deadline.ts';
import { messageOf, OperationalError } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { poll } from '../base/poll.ts';
import type { SqlConnection } from '../mysql-bridge/server/connection/sql-connection.ts';
import { readRunningWriters } from '../mysql-bridge/server/sessions/running-writers.ts';
import type { NodeProxy } from '../proxy/index.ts';
import type { HoldOptions, HoldOutcome } from '../proxy/proxy-api.ts';
import { type Blocker, blockersOf } from './cluster/blockers.ts';
import { internalUser } from './wiring/proxy-options.ts';

const pollMs = 50;
const readTimeoutMs = scaledDeadline(1000);
/** Work that began during the switchover may run for this long. */
const lateGraceMs = scaledDeadline(400);
/** Held clients wait this long for blockers at most, which is about what a failover takes. */
const pauseMsMax = scaledDeadline(1000);
/** A stop tries again, and then ends the work that takes more than a second (`hand-over.ts`). */
const stopHoldMsMax = scaledDeadline(1500);
const namedMax = 5;

export interface SwitchoverHoldParts {
  readonly proxy: Pick<NodeProxy, 'holdStatements' | 'listSessions'>;
  readonly connection: SqlConnection;
  readonly kill: (connectionIds: readonly number[]) => Promise<void>;
  readonly isStopping: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Holds the statements of clients for a switchover or a stop, but only once MySQL can become
 * read-only. Every write queues behind an attempt that has to wait, so blockers are waited for,
 * ended and rolled back while clients still work.
 */
export class SwitchoverHold {
  readonly #parts: SwitchoverHoldParts;
  #attempt = new AbortController();

  constructor(parts: SwitchoverHoldParts) {
    this.#parts = parts;
  }

  /** Returns none if MySQL does not say: the switchover then finds out by trying. */
  async blockers(): Promise<readonly Blocker[]> {
    const { connection, proxy } = this.#parts;
    const options = { timeoutMs: readTimeoutMs, ownUser: internalUser };
    const writers = await readRunningWriters(connection, options).catch(() => []);
    return writers.length === 0 ? [] : blockersOf(writers, await proxy.listSessions());
  }

  /** Rejects with MYSQL_TRANSFER_BLOCKED if a blocker stays. Call `end` in any case. */
  async begin(options: HoldOptions): Promise<HoldOutcome> {
    const { clock, isStopping, proxy } = this.#parts;
    const { deadlineMs, waitsFirst } = options;
    this.end();
    this.#attempt = new AbortController();
    const { signal } = this.#attempt;
    const wait = { signal, isStop: isStopping() || waitsFirst !== true };
    await this.#clear({ ...wait, msMax: deadlineMs }, deadlineMs);
    const late = { ...wait, msMax: lateGraceMs };
    const beforeHold = async (): Promise<void> => {
      // A stop may have ended a client's statement meanwhile, which is now being rolled back.
      await this.#clear(late, deadlineMs);
      signal.throwIfAborted();
      // Events begin until the scheduler is turned off.
      const endLate = (): Promise<void> => this.#clear(late, 0).catch(() => undefined);
      signal.addEventListener('abort', poll(clock, { everyMs: 2 * pollMs }, endLate));
    };
    const holdMsMax = wait.isStop ? Math.min(stopHoldMsMax, deadlineMs) : deadlineMs;
    const outcome = await proxy.holdStatements({ ...options, holdMsMax, beforeHold });
    if (outcome.kind === 'blocked') return outcome;
    const locking = (await this.blockers()).filter(({ holdsLock }) => holdsLock);
    refuseFor(await this.#outlasting(locking, { ...wait, msMax: pauseMsMax }), 'has not ended');
    return outcome;
  }

  end(): void {
    this.#attempt.abort(new Error('the switchover has ended'));
  }

  /** Ends the blockers that outlast `wait`, and waits for their rollback. */
  async #clear(wait: Wait, rollbackMsMax: number): Promise<void> {
    const found = await this.blockers();
    const running = await this.#outlasting(
      found.filter(({ isKilled }) => !isKilled),
      wait,
    );
    if (running.length > 0) await this.#kill(running, wait);
    const ended = [...running, ...found.filter(({ isKilled }) => isKilled)];
    const left = await this.#outlasting(ended, { ...wait, msMax: rollbackMsMax });
    refuseFor(
      left.filter(({ holdsLock }) => holdsLock),
      'was ended, and is still being rolled back',
    );
  }

  async #kill(blockers: readonly Blocker[], { isStop, signal }: Wait): Promise<void> {
    const { kill, logger } = this.#parts;
    if (!isStop) await this.#refuseIfHopeless(blockers);
    signal.throwIfAborted();
    for (const { connectionId, user, what } of blockers)
      logger.warn('switchover-ends-work', { what, user, connectionId });
    await kill(blockers.map(({ connectionId }) => connectionId)).catch((thrown) =>
      logger.warn('kill-failed', { reason: messageOf(thrown) }),
    );
  }

  /** Nothing is ended for a switchover that would fail anyway. */
  async #refuseIfHopeless(blockers: readonly Blocker[]): Promise<void> {
    const { sessions } = await this.#parts.proxy.listSessions();
    // Younger work of clients may only be waiting for a blocker's locks.
    const oldestMs = 1000 * (1 + Math.max(...blockers.map(({ seconds }) => seconds)));
    const older = sessions
      .filter(({ busyMs, port }) => port === 'read-write' && (busyMs ?? 0) > oldestMs)
      .map((session) => ({ ...session, what: `the work of ${session.client}` }));
    refuseFor([...blockers.filter(({ isSpared }) => isSpared), ...older], 'has not ended');
  }

  /** Returns those of `blockers` that are there in every poll until the wait is over. */
  async #outlasting(blockers: readonly Blocker[], wait: Wait): Promise<readonly Blocker[]> {
    const { clock } = this.#parts;
    const { msMax, signal } = wait;
    const untilMs = clock.monotonicMs() + msMax;
    let left = blockers;
    while (left.length > 0 && clock.monotonicMs() < untilMs) {
      await clock.delay(pollMs, { signal });
      const ids = new Set(left.map(({ connectionId }) => connectionId));
      left = (await this.blockers()).filter(({ connectionId }) => ids.has(connectionId));
    }
    signal.throwIfAborted();
    return left;
  }
}

interface Wait {
  readonly msMax: number;
  readonly isStop: boolean;
  readonly signal: AbortSignal;
}

function refuseFor(
  blockers: readonly Pick<Blocker, 'connectionId' | 'user' | 'what'>[],
  state: string,
): void {
  if (blockers.length === 0) return;
  const texts = blockers
    .slice(0, namedMax)
    .map(({ connectionId, user, what }) => `${what} (${user}, id ${connectionId}) ${state}`);
  throw new OperationalError('MYSQL_TRANSFER_BLOCKED', texts.join('; '));
}
