import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import { ApplierPace } from '../flow/core/applier-pace.ts';
import type { BridgeParts, ClientGate } from './bridge-parts.ts';
import { ReaderHolds } from './core/reader-holds.ts';

/**
 * An applier that stalls for this long may be blocked by a reader. Finding that reader costs the
 * server more than the rest of a poll.
 */
const stallMsMin = 500;
const askEveryMs = 500;
/** The time that the proxy gets to send its error, before the server closes the connection. */
const graceMs = 100;

export interface ApplierWatchOptions {
  readonly gate: Pick<ClientGate, 'endReaders'>;
  readonly backlog: BridgeParts['backlog'];
  readonly clock: Clock;
  readonly logger: Logger;
  /** How long a reader may block the applier; null for the limits of `ReaderHolds`. */
  readonly readerHoldMs: number | null;
}

/**
 * Watches how a replica applies the log: how far it is from being able to take over, and which
 * readers hold it up.
 */
export class ApplierWatch {
  readonly #options: ApplierWatchOptions;
  readonly #pace = new ApplierPace();
  readonly #holds = new ReaderHolds();
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(options: ApplierWatchOptions) {
    this.#options = options;
  }

  /** How long this server would need to apply its backlog before a promotion. */
  get takeOverMs(): number {
    const { backlog, clock } = this.#options;
    return this.#pace.takeOverMs(backlog.costs, clock.monotonicMs());
  }

  /** Describes the session that has blocked the applier longest; null if there is none. */
  get heldBy(): string | null {
    const [hold] = this.#holds.all;
    if (hold === undefined) return null;
    const seconds = Math.round((this.#options.clock.monotonicMs() - hold.sinceMs) / 1000);
    return `a session of ${hold.user} (connection ${hold.connectionId}) holds ${hold.object}, and has blocked replication for ${seconds} s`;
  }

  /** Call this several times a second, whether the index has changed or not. */
  recordApplied(appliedIndex: number): void {
    const { backlog, clock } = this.#options;
    void backlog.readBackTo(appliedIndex);
    this.#pace.poll(appliedIndex, backlog.costs, clock.monotonicMs());
  }

  /** Finds the sessions that block the applier, and ends those that have done so for too long. */
  async pollReaders(admin: ServerAdmin): Promise<void> {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#pace.stalledMs(nowMs) < stallMsMin) {
      this.#holds.observe([], { nowMs, holdMs: 0 });
      return;
    }
    if (nowMs - this.#askedMs < askEveryMs) return;
    this.#askedMs = nowMs;
    const holdMs = this.#options.readerHoldMs;
    const overdue = this.#holds.observe(await admin.blockingSessions(), { nowMs, holdMs });
    if (this.#holds.all.length > 0) this.#pace.recordBlocked(nowMs);
    if (overdue.length === 0) return;
    this.#options.logger.warn('sessions-in-the-way-ended', { why: 'readerHoldMs', overdue });
    const connectionIds = overdue.map(({ connectionId }) => connectionId);
    this.#options.gate.endReaders(connectionIds);
    await clock.delay(graceMs);
    await admin.killConnections(connectionIds);
  }

  /** Resets the measurements, because the server is restarted or replaced. */
  forget(): void {
    this.#pace.forget();
    this.#holds.observe([], { nowMs: 0, holdMs: 0 });
  }
}
