import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload, type EntryPayload } from '../../formats/binlog/entry-payload.ts';
import { PayloadReader } from '../../formats/binlog/payload-reader.ts';
import { firstBinlogOffset } from '../../formats/protocol/commands.ts';
import { probeFinalFragment } from '../ledger/final-fragment.ts';
import { type ReadableLog, readLog } from '../ledger/log-reader.ts';
import { type LoggedTransaction, TransactionScan } from '../ledger/transaction-scan.ts';
import { isNextInFile, type LogicalClock, readLogicalClock } from './dump-timeline.ts';
import type { LogFilePosition } from './log-file-position.ts';

export interface PositionSearch {
  readonly log: ReadableLog;
  /** The last index to search. */
  readonly last: LogIndex;
  /** Returns the payload that the client gets in place of the logged one. */
  readonly adapt: (payload: EntryPayload) => EntryPayload;
  /** See `DumpTimeline.countedFrom`. */
  readonly countedFrom: number | null;
  readonly signal: AbortSignal;
}

/** The transaction that has the event at a position, or the place where the next one will be. */
export interface FoundPosition {
  readonly nextIndex: LogIndex;
  readonly transactionOffset: number;
}

/** Returns null if no event begins at the position, and the file does not end there either. */
export async function findPosition(
  { index, offset }: LogFilePosition,
  search: PositionSearch,
): Promise<FoundPosition | null> {
  const { countedFrom } = search;
  let found = { nextIndex: index, transactionOffset: countedFrom ?? firstBinlogOffset };
  if (offset <= firstBinlogOffset) return found;
  let passed: LogicalClock | null = null;
  for await (const transaction of transactionsFrom(index, search)) {
    const clock = readLogicalClock(transaction.first);
    if (countedFrom === null && passed !== null && !isNextInFile(clock, passed)) break;
    const { start, end } = extentOf(transaction.first, found.transactionOffset, search);
    if (end > offset) {
      const isEvent = await hasEventAt(offset - start, transaction, search);
      return isEvent ? { nextIndex: transaction.firstIndex, transactionOffset: start } : null;
    }
    passed = clock;
    found = { nextIndex: logIndex(transaction.finalIndex + 1), transactionOffset: end };
  }
  return found.transactionOffset === offset ? found : null;
}

/** Where a transaction lies in its file. `previousEnd` is where the one before it has ended. */
function extentOf(
  first: EntryPayload,
  previousEnd: number,
  { adapt, countedFrom }: PositionSearch,
): { readonly start: number; readonly end: number } {
  if (countedFrom !== null)
    return { start: previousEnd, end: previousEnd + Number(adapt(first).transactionBytes) };
  const { offset, end } = readLogicalClock(first);
  return { start: offset, end };
}

/** Whether one of the transaction's events begins this many bytes after its start. */
async function hasEventAt(
  bytes: number,
  { firstIndex, finalIndex }: LoggedTransaction,
  { log, adapt, signal }: PositionSearch,
): Promise<boolean> {
  const reader = new PayloadReader();
  let left = bytes;
  for await (const entries of readLog(log, { first: firstIndex, last: finalIndex, signal })) {
    for (const { payload } of entries.filter(({ kind }) => kind === EntryKind.data)) {
      for (const { header, isFirst } of reader.read(adapt(decodeEntryPayload(payload)))) {
        if (left <= 0) return left === 0;
        if (isFirst) left -= header.eventSize;
      }
    }
  }
  return false;
}

/** The complete transactions from this index on, each with its first payload. */
async function* transactionsFrom(
  index: LogIndex,
  search: PositionSearch,
): AsyncGenerator<LoggedTransaction & { readonly first: EntryPayload }> {
  const { log, last, signal } = search;
  const scan = new TransactionScan(logIndex(index - 1));
  let first: EntryPayload | null = null;
  for await (const entries of readLog(log, { first: index, last, signal })) {
    for (const entry of entries) {
      first = firstPayloadIn(entry) ?? first;
      const transaction = scan.take(entry) ?? (await probeFinalFragment(log, entry, last));
      if (transaction === null || first === null) continue;
      yield { ...transaction, first };
      if (transaction.finalIndex > entry.index)
        return yield* transactionsFrom(logIndex(transaction.finalIndex + 1), search);
    }
  }
}

/** Null unless a transaction begins with this entry. */
function firstPayloadIn(entry: Entry): EntryPayload | null {
  const payload = entry.kind === EntryKind.data ? decodeEntryPayload(entry.payload) : null;
  return payload?.fragment === 0 ? payload : null;
}
