/** What a replica has reached. */
export interface ReplicaProgress {
  /** The server has every whole transaction up to here. */
  readonly index: number;
  readonly commitIndex: number;
  /** See `MySqlServer.progress`. */
  readonly activity: number;
}

/**
 * Detects a replica that is behind and does nothing about it, although MySQL reports no error. One
 * that works on a large transaction is not stalled, however long that takes.
 */
export class StallPolls {
  readonly #stallMs: number;
  #last: (ReplicaProgress & { readonly sinceMs: number }) | null = null;

  constructor(stallMs: number) {
    this.#stallMs = stallMs;
  }

  /** Returns the message for `status`, or null. `seen` is null while no progress is expected. */
  observe(seen: ReplicaProgress | null, nowMs: number): string | null {
    const last = this.#last;
    if (seen === null || seen.index >= seen.commitIndex) this.#last = null;
    else if (seen.index !== last?.index || seen.activity !== last.activity)
      this.#last = { ...seen, sinceMs: nowMs };
    else if (nowMs - last.sinceMs >= this.#stallMs)
      return `replication makes no progress: its MySQL is idle, and has applied nothing after log index ${seen.index}`;
    return null;
  }
}
