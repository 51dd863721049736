import { EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';
import { type ReadableLog, readLog } from '../ledger/log-reader.ts';
import { type LoggedTransaction, TransactionScan } from '../ledger/transaction-scan.ts';
import { isNextInFile, type LogicalClock, readLogicalClock } from './dump-timeline.ts';
import type { LogPlace } from './log-place.ts';

/**
 * The first entry behind a place, looked for up to `last`; null when the file ends before it. A
 * transaction that the place is inside of begins again: its rows are nothing without the events in
 * front of them.
 */
export async function indexBehind(
  { index, offset }: LogPlace,
  log: ReadableLog,
  last: LogIndex,
): Promise<LogIndex | null> {
  let passed: LogicalClock | null = null;
  let next = index;
  for await (const { clock, firstIndex, finalIndex } of placed(log, { first: index, last })) {
    if (passed !== null && !isNextInFile(clock, passed)) break;
    if (clock.end > offset) return firstIndex;
    passed = clock;
    next = logIndex(finalIndex + 1);
  }
  return (passed?.end ?? firstBinlogOffset) === offset ? next : null;
}

/** The transactions of this range, each with its place in the binlog of its server. */
async function* placed(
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
