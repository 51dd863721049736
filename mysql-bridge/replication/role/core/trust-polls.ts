import type { Trust } from './server-trust.ts';

/** What is seen in so many polls in a row is no matter of when it was looked at. */
const pollsMax = 3;

/** A transaction of the log that a server has not executed. */
export interface MissingGtid {
  readonly gtid: string;
  /** A later one of the log is there. */
  readonly isGap: boolean;
}

/**
 * GTIDs that were reset between two polls, when none had been seen before that could have
 * vanished: of a replica that applies the log, and of a primary whose first transactions they are.
 * The one would apply what it forgot a second time as soon as it connects to its source anew; the
 * other's dump waits for the old binlog to go on, and commits wait with it, for ever.
 */
export class MissingPolls {
  #gtid: string | null = null;
  #polls = 0;

  /**
   * The transaction that was missing in each of the last polls, for `judgeMissing`; null while it
   * may only be on its way.
   */
  look(missing: MissingGtid | null, server: { readonly isPrimary: boolean }): MissingGtid | null {
    // What a replica lacks at the end is still to come. A primary has executed everything, but for
    // what it commits just now.
    const odd = missing !== null && (missing.isGap || server.isPrimary) ? missing : null;
    const gtid = odd?.gtid ?? null;
    this.#polls = gtid === this.#gtid ? this.#polls + 1 : 1;
    this.#gtid = gtid;
    if (odd === null || this.#polls < pollsMax) return null;
    this.#gtid = null;
    return odd;
  }
}

/**
 * Replication that stands still. A start anew mends most of what stops it, and it is given time to
 * go on by itself.
 */
export class StandstillPolls {
  #polls = 0;

  /** Another role: what was counted says nothing about it. */
  forget(): void {
    this.#polls = 0;
  }

  /** `isCurable`: a start of the server may help. */
  judge(faults: readonly string[], { isCurable }: { readonly isCurable: boolean }): Trust {
    this.#polls = faults.length > 0 ? this.#polls + 1 : 0;
    if (!isCurable || this.#polls < pollsMax) return { kind: 'fine' };
    this.#polls = 0;
    return { kind: 'restart', reason: `replication has stopped: ${faults.join('; ')}` };
  }
}
