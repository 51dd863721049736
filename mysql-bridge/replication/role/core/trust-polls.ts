import type { Trust } from './server-trust.ts';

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

/**
 * Counts the polls in which replication was stopped. It gives replication time to recover, and then
 * asks for a restart, which fixes most causes.
 */
export class ReplicationStopPolls {
  #polls = 0;

  /** Resets the count after a role change. */
  forget(): void {
    this.#polls = 0;
  }

  /** `isCurable` means that a restart of the server may help. */
  classify(faults: readonly string[], { isCurable }: { readonly isCurable: boolean }): Trust {
    this.#polls = faults.length > 0 ? this.#polls + 1 : 0;
    if (!isCurable || this.#polls < pollsMax) return { kind: 'fine' };
    this.#polls = 0;
    return { kind: 'restart', reason: `replication has stopped: ${faults.join('; ')}` };
  }
}
