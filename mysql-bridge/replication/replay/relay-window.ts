import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';

/** Two steps keep an applier busy while the feed waits for the first. */
export const relayStepBytes = 32 * 1024 * 1024;

/**
 * Keeps a feed at most two steps ahead of the applier, so that the relay log of a replica that lags
 * does not become a second copy of the Raft log. A step ends with a whole transaction. MySQL's
 * `relay_log_space_limit` is not a substitute: it stops at a transaction that is larger. Pure.
 */
export class RelayWindow {
  #stepBytes = 0;
  #lastStepEnd: Gtid | null = null;

  /** Returns the transaction that the server must have applied before it is sent more, if any. */
  sent({ gtid, events, isFinal }: Pick<EntryPayload, 'gtid' | 'events' | 'isFinal'>): Gtid | null {
    this.#stepBytes += events.length;
    if (!isFinal || this.#stepBytes < relayStepBytes) return null;
    const awaited = this.#lastStepEnd;
    this.#stepBytes = 0;
    this.#lastStepEnd = gtid;
    return awaited;
  }
}
