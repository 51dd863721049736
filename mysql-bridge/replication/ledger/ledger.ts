import type { LogIndex } from '../../../raft/core/types.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { GtidSet } from '../../formats/binlog/gtid-set.ts';

/** A transaction of the log that a server has not executed. */
export interface MissingTransaction {
  readonly gtid: Gtid;
  /**
   * The server has a later transaction. Since it commits in log order, its GTIDs must have been
   * reset.
   */
  readonly isGap: boolean;
}

/** The transactions that a server lacks although it has later ones of the log. */
export interface Gaps {
  /**
   * Statements without rows that the server ran as a primary. It commits in the order of the log,
   * so it did run them. InnoDB records no GTID for a statement that commits nothing in it, such as
   * `DROP TABLE IF EXISTS` of a missing table, so only the binlog knew of them.
   */
  readonly unrecorded: GtidSet;
  /** The first missing transaction that is not in `unrecorded`. No crash leaves such a gap. */
  readonly unexplained: Gtid | null;
}

/** The index of the transactions in the committed log. */
export interface Ledger {
  readonly committed: GtidSet;
  /** The transactions that compaction has removed from the log. */
  readonly purged: GtidSet;
  readonly ledgerIndex: LogIndex;
  readonly lastTransaction: { readonly gtid: Gtid } | null;
  readonly logHash: string;
  hasTransaction(gtid: Gtid): boolean;
  caughtUpTo(index: LogIndex, options?: { readonly signal?: AbortSignal }): Promise<void>;
  indexOfApplied(executed: GtidSet): Promise<LogIndex>;
  missingIn(executed: GtidSet): Promise<MissingTransaction | null>;
  gapsIn(executed: GtidSet, writer: string | null): Promise<Gaps>;
  errantOf(executed: GtidSet): GtidSet;
}
