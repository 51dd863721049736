import type { ScannedTransaction } from './binlog-file-scan.ts';
import { formatGtid, type Gtid } from './gtid.ts';

/** How many of the transactions to cut are named; all are counted. */
const namedMax = 1_000;

/** The uncommitted transactions of a file. `from` is where the first begins. */
export interface CutPlan {
  readonly from: bigint | null;
  readonly transactions: number;
  /** The first 1000 of them. */
  readonly gtids: readonly string[];
}

/**
 * Finds the first transaction of a binlog file that is not committed in the Raft log. The binlog
 * and the log have the same order (G6), so no committed transaction may follow it.
 */
export class CutPlanner {
  readonly #isCommitted: (gtid: Gtid) => boolean;
  readonly #gtids: string[] = [];
  #from: bigint | null = null;
  #transactions = 0;
  #contradiction: string | null = null;

  constructor(isCommitted: (gtid: Gtid) => boolean) {
    this.#isCommitted = isCommitted;
  }

  /** Why the file contradicts the log, so that no cut is correct; null if it does not. */
  get contradiction(): string | null {
    return this.#contradiction;
  }

  get plan(): CutPlan {
    return {
      from: this.#from,
      transactions: this.#transactions,
      gtids: this.#gtids,
    };
  }

  take({ gtid, start }: ScannedTransaction): void {
    if (!this.#isCommitted(gtid)) {
      this.#from ??= start;
      this.#transactions += 1;
      if (this.#gtids.length < namedMax) this.#gtids.push(formatGtid(gtid));
      return;
    }
    if (this.#from !== null) {
      this.#contradiction ??= `${formatGtid(gtid)} is committed and stands behind ${this.#gtids[0]}, which is not`;
    }
  }
}
