/** A session that a replica's applier waits for. */
export interface ApplierBlocker {
  readonly connectionId: number;
  readonly user: string;
  /** A description of what the session holds, such as `a lock (TABLE shop.orders)`. */
  readonly object: string;
  /** Other sessions wait behind the applier, and so for this one too. */
  readonly hasQueue?: boolean;
}

/** A session that the applier has waited for since `sinceMs`. */
export interface ReaderHold extends ApplierBlocker {
  readonly sinceMs: number;
}

/** The limits without `mysql.readerHoldMs`. Lag harms less than clients that get no answer. */
const defaultHoldMs = 30_000;
const queueHoldMs = 2000;

/** Tracks which sessions block the applier of a replica, and since when. */
export class ReaderHolds {
  #holds: readonly ReaderHold[] = [];

  /** The blocking sessions, oldest first. */
  get all(): readonly ReaderHold[] {
    return this.#holds;
  }

  /** Records the blocking sessions, and returns those that have blocked for too long. */
  observe(
    sessions: readonly ApplierBlocker[],
    { nowMs, holdMs }: { readonly nowMs: number; readonly holdMs: number | null },
  ): readonly ReaderHold[] {
    const since = new Map(this.#holds.map(({ connectionId, sinceMs }) => [connectionId, sinceMs]));
    this.#holds = sessions
      .map((session) => ({ ...session, sinceMs: since.get(session.connectionId) ?? nowMs }))
      .sort((one, other) => one.sinceMs - other.sinceMs);
    return this.#holds.filter(
      ({ sinceMs, hasQueue }) =>
        nowMs - sinceMs >= (holdMs ?? (hasQueue ? queueHoldMs : defaultHoldMs)),
    );
  }
}
