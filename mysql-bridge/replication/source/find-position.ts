import { EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';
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
  last: LogIndex,
): Promise<LogIndex | null> {
  let passed: LogicalClock | null = null;
  let next = index;
  for await (const { clock, firstIndex, finalIndex } of withPositions(log, {
    first: index,
    last,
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
  range: { readonly first: LogIndex; readonly last: LogIndex },
): AsyncGenerator<LoggedTransaction & { readonly clock: LogicalClock }> {
  const scan = new TransactionScan(logIndex(range.first - 1));
  let clock: LogicalClock | null = null;
  for await (const entries of readLog(log, range)) {
    for (const entry of entries) {
      const payload = entry.kind === EntryKind.data ? decodeEntryPayload(entry.payload) : null;
      if (payload?.fragment === 0) clock = readLogicalClock(payload);
      const transaction = scan.take(entry);
      if (transaction !== null && clock !== null) yield { ...transaction, clock };
    }
  }
}
