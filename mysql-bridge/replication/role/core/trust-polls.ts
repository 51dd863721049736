/** A finding that lasts for this many consecutive polls is not an accident of timing. */
const pollsMax = 3;

/** A transaction of the log that a server has not executed. */
export interface MissingGtid {
  readonly gtid: string;
  /** The server has a later transaction of the log. */
  readonly isGap: boolean;
}

/**
 * Detects a GTID reset that removed only GTIDs that no poll had seen, so that none appear to have
 * vanished. After such a reset, a replica would apply the transactions again when it reconnects. On
 * a primary, the dump would wait forever for the old binlog, and so would all commits.
 */
export class MissingPolls {
  #gtid: string | null = null;
  #polls = 0;

  /**
   * Returns the transaction that was missing in each of the last polls, for `classifyMissing`.
   * Returns null while it may still be in flight.
   */
  observe(
    missing: MissingGtid | null,
    server: { readonly isPrimary: boolean },
  ): MissingGtid | null {
    // A replica may simply lag. A primary has executed everything except for commits in progress.
    const unexpected = missing !== null && (missing.isGap || server.isPrimary) ? missing : null;
    const gtid = unexpected?.gtid ?? null;
    this.#polls = gtid === this.#gtid ? this.#polls + 1 : 1;
    this.#gtid = gtid;
    if (unexpected === null || this.#polls < pollsMax) return null;
    this.#gtid = null;
    return unexpected;
  }
}

/** Replication has been set up anew three times before this poll. */
const stoppedPollsMax = 8;

/**
 * Counts the polls in which replication was stopped. It gives replication time to recover, then
 * asks to set it up anew, and only then for a restart of the server, which ends all its sessions.
 */
export class ReplicationStopPolls {
  #polls = 0;

  /** Resets the count after a role change. */
  forget(): void {
    this.#polls = 0;
  }

  /** `isCurable`: a remedy may help. `isElected`: all writes wait for this server. */
  remedy(
    faults: readonly string[],
    { isCurable, isElected = false }: { readonly isCurable: boolean; readonly isElected?: boolean },
  ): 'wait' | 'follow-again' | 'restart' {
    this.#polls = faults.length > 0 ? this.#polls + 1 : 0;
    // Once the obstacle has gone, the milder remedy is due at once.
    if (!isCurable) this.#polls = Math.min(this.#polls, 1);
    if (this.#polls >= (isElected ? pollsMax : stoppedPollsMax)) {
      this.#polls = 0;
      return 'restart';
    }
    return this.#polls > 0 && this.#polls % 2 === 0 ? 'follow-again' : 'wait';
  }
}
