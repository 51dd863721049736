/** A session that a replica's applier waits for. */
export interface SessionInTheWay {
  readonly connectionId: number;
  readonly user: string;
  /** What it holds, in words: `a lock (TABLE shop.orders)`. */
  readonly object: string;
}

/** A session that the applier has waited for since `sinceMs`. */
export interface ReaderHold extends SessionInTheWay {
  readonly sinceMs: number;
}

/** Who holds up the applier of a replica, and for how long already. */
export class ReaderHolds {
  #holds: readonly ReaderHold[] = [];

  /** Longest first. */
  get all(): readonly ReaderHold[] {
    return this.#holds;
  }

  /** Who is in the way now, and not who has left it. Answers those whose time is over. */
  look(
    sessions: readonly SessionInTheWay[],
    { nowMs, holdMs }: { readonly nowMs: number; readonly holdMs: number },
  ): readonly ReaderHold[] {
    const since = new Map(this.#holds.map(({ connectionId, sinceMs }) => [connectionId, sinceMs]));
    this.#holds = sessions
      .map((session) => ({ ...session, sinceMs: since.get(session.connectionId) ?? nowMs }))
      .sort((one, other) => one.sinceMs - other.sinceMs);
    return this.#holds.filter(({ sinceMs }) => nowMs - sinceMs >= holdMs);
  }
}
