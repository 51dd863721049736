import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { ReadableLog } from './log-reader.ts';
import type { LoggedTransaction } from './transaction-scan.ts';

/**
 * Finds the end of a large transaction with one read: its first fragment has its size, and all but
 * the last are equally long. Returns null if none begins with `first` and ends there, by `last`.
 * Only a `TransactionScan` can then tell what became of it.
 */
export async function probeFinalFragment(
  log: ReadableLog,
  first: Entry,
  last: LogIndex,
): Promise<LoggedTransaction | null> {
  if (first.kind !== EntryKind.data) return null;
  const { gtid, fragment, events, transactionBytes } = decodeEntryPayload(first.payload);
  const following = Math.ceil(Number(transactionBytes) / events.length) - 1;
  if (fragment > 0 || first.index + following > last) return null;
  const finalIndex = logIndex(first.index + following);
  const [entry] = await log.read({ first: finalIndex, last: finalIndex, bytesMax: 1 });
  if (entry?.kind !== EntryKind.data || entry.term !== first.term) return null;
  // A leader proposes fragments in order, so no other entry fits in between.
  const final = decodeEntryPayload(entry.payload);
  return final.isFinal && final.fragment === following
    ? { gtid, firstIndex: first.index, finalIndex }
    : null;
}
