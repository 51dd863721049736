import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import { PayloadReader } from '../../formats/binlog/payload-reader.ts';
import { decisionUuid } from './decision-uuid.ts';
import type { Gaps } from './ledger.ts';
import { type ReadableLog, readLog } from './log-reader.ts';
import { type LoggedTransaction, TransactionScan } from './transaction-scan.ts';

export interface GapSearch {
  /** The server has every transaction up to this index, which no transaction straddles. */
  readonly after: LogIndex;
  readonly last: LogIndex;
  /** The transactions between the two that the server has executed. */
  readonly executed: GtidSet;
  /** The UUID of the server whose statements may be unrecorded; null for any server. */
  readonly writer: string | null;
}

/**
 * Reads the log up to the newest transaction that a server has, and sorts what the server lacks.
 */
export async function findGaps(log: ReadableLog, search: GapSearch): Promise<Gaps> {
  const { executed, writer } = search;
  const unrecorded = new GtidSet();
  let ahead = executed.count;
  if (ahead === 0n) return { unrecorded, unexplained: null };
  for await (const transaction of transactionsOf(log, search)) {
    const { gtid } = transaction;
    // A primary commits an operator's decision under a UUID that is not its own.
    const isOfWriter = writer === null || [writer, decisionUuid].includes(gtid.serverUuid);
    if (executed.has(gtid)) {
      ahead -= 1n;
      if (ahead === 0n) break;
    } else if (isOfWriter && !(await changesRows(log, transaction))) {
      unrecorded.add(gtid);
    } else {
      return { unrecorded, unexplained: gtid };
    }
  }
  return { unrecorded, unexplained: null };
}

async function* transactionsOf(
  log: ReadableLog,
  { after, last }: GapSearch,
): AsyncGenerator<LoggedTransaction> {
  const scan = new TransactionScan(after);
  for await (const entries of readLog(log, { first: logIndex(after + 1), last })) {
    yield* entries.flatMap((entry) => scan.take(entry) ?? []);
  }
}

async function changesRows(log: ReadableLog, transaction: LoggedTransaction): Promise<boolean> {
  const reader = new PayloadReader();
  const range = { first: transaction.firstIndex, last: transaction.finalIndex };
  for await (const entries of readLog(log, range)) {
    for (const { payload } of entries) {
      for (const { header } of reader.read(decodeEntryPayload(payload))) {
        if (header.type === EventType.tableMap) return true;
      }
    }
  }
  return false;
}
