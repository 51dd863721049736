import type { Entry } from '../../../raft/core/entry.ts';
import type { LogIndex } from '../../../raft/core/types.ts';
import type { TransactionScan } from '../ledger/transaction-scan.ts';

/** The outcome of a fragmented transaction: the index of its final fragment, if it has one. */
export type FragmentedFate = LogIndex | 'abandoned' | 'unfinished';

/** The outcome, within these entries, of the transaction that begins at `firstIndex`. */
export function fateIn(
  entries: readonly Entry[],
  scan: TransactionScan,
  firstIndex: LogIndex,
): FragmentedFate {
  for (const entry of entries) {
    const transaction = scan.take(entry);
    if (transaction?.firstIndex === firstIndex) return entry.index;
    if (scan.openFrom !== firstIndex) return 'abandoned';
  }
  return 'unfinished';
}
