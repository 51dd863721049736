import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { decodeEvent } from '../../formats/binlog/event-codec.ts';
import { decodeEventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import { type ReadableLog, readLog } from '../../replication/ledger/log-reader.ts';

/** The beginning of a transaction in the log. */
export interface TransactionHead {
  readonly commitMs: number;
  /** The statement, if the transaction is one statement in one entry. */
  readonly query: QueryEvent | null;
}

/** The search delays a failover, by about a second at this size. */
const searchedBytesMax = 128 * 1024 * 1024;
const stepEntries = 64;

/** The transactions up to `last`, newest first, until the log or the search's limit ends. */
export async function* readBackwards(
  log: ReadableLog,
  last: LogIndex,
): AsyncGenerator<TransactionHead, void> {
  let searchedBytes = 0;
  for (let end: number = last; end >= log.status.firstIndex; end -= stepEntries) {
    const first = logIndex(Math.max(log.status.firstIndex, end - stepEntries + 1));
    const heads: TransactionHead[] = [];
    for await (const entries of readLog(log, { first, last: logIndex(end) })) {
      for (const { payload } of entries) searchedBytes += payload.length;
      heads.push(...entries.flatMap(headOf));
    }
    yield* heads.toReversed();
    if (searchedBytes > searchedBytesMax) return;
  }
}

function headOf({ kind, payload }: Entry): readonly TransactionHead[] {
  if (kind !== EntryKind.data) return [];
  const { fragment, isFinal, events } = decodeEntryPayload(payload);
  if (fragment > 0) return [];
  const gtidBytes = decodeEventHeader(events).eventSize;
  const { body } = decodeEvent(events.subarray(0, gtidBytes));
  if (body.kind !== 'gtid') return [];
  const commitMs = Number(body.immediateCommitTimestamp / 1000n);
  return [{ commitMs, query: isFinal ? onlyQuery(events.subarray(gtidBytes)) : null }];
}

function onlyQuery(events: Uint8Array): QueryEvent | null {
  if (events.length < eventHeaderBytes) return null;
  const { type, eventSize } = decodeEventHeader(events);
  if (type !== EventType.query || eventSize !== events.length) return null;
  const { body } = decodeEvent(events);
  return body.kind === 'query' ? body : null;
}
