import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';
import { probeFinalFragment } from '../ledger/final-fragment.ts';
import { type ReadableLog, readLog } from '../ledger/log-reader.ts';
import { type LoggedTransaction, TransactionScan } from '../ledger/transaction-scan.ts';
import { isNextInFile, type LogicalClock, readLogicalClock } from './dump-timeline.ts';
import type { LogFilePosition } from './log-file-position.ts';

/**
 * Finds the first log index after a file position, searching up to `last`. Returns null if the file
 * ends before the position. A position inside a transaction gives that transaction's start, because
 * its rows need the preceding events.
 */
export async function indexAfter(
  { index, offset }: LogFilePosition,
  log: ReadableLog,
  limits: { readonly last: LogIndex; readonly signal: AbortSignal },
): Promise<LogIndex | null> {
  let passed: LogicalClock | null = null;
  let next = index;
  for await (const { clock, firstIndex, finalIndex } of withPositions(log, {
    first: index,
    ...limits,
  })) {
    if (passed !== null && !isNextInFile(clock, passed)) break;
    if (clock.end > offset) return firstIndex;
    passed = clock;
    next = logIndex(finalIndex + 1);
  }
  return (passed?.end ?? firstBinlogOffset) === offset ? next : null;
}

/** The transactions of this range, each with its position in the binlog of its server. */
async function* withPositions(
  log: ReadableLog,
  range: { readonly first: LogIndex; readonly last: LogIndex; readonly signal: AbortSignal },
): AsyncGenerator<LoggedTransaction & { readonly clock: LogicalClock }> {
  const scan = new TransactionScan(logIndex(range.first - 1));
  let clock: LogicalClock | null = null;
  for await (const entries of readLog(log, range)) {
    for (const entry of entries) {
      clock = clockAt(entry) ?? clock;
      const transaction = scan.take(entry) ?? (await probeFinalFragment(log, entry, range.last));
      if (transaction === null || clock === null) continue;
      yield { ...transaction, clock };
      if (transaction.finalIndex > entry.index)
        return yield* withPositions(log, { ...range, first: logIndex(transaction.finalIndex + 1) });
    }
  }
}

/** Null unless a transaction begins with this entry. */
function clockAt(entry: Entry): LogicalClock | null {
  const payload = entry.kind === EntryKind.data ? decodeEntryPayload(entry.payload) : null;
  return payload?.fragment === 0 ? readLogicalClock(payload) : null;
}
