import { ByteReader, BytesError, concatBytes } from '../../../base/bytes.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { decodeEventHeader, eventHeaderBytes } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import { TransactionScan } from './transaction-scan.ts';

/** Did this connection to the primary of `term` commit anything after the log index `after`? */
export interface CommitQuestion {
  readonly term: number;
  readonly after: number;
  readonly connectionId: number;
}

export type CommitVerdict = 'committed' | 'absent' | 'unknown';

/** The event that names the connection is among the first of a transaction. */
const headBytesMax = 64 * 1024;

/**
 * Records which connections have committed in one term. It takes committed entries in order, and
 * its verdicts are final once it has taken all entries of that term.
 */
export class CommitSearch {
  readonly #term: number;
  readonly #scan: TransactionScan;
  /** Where the newest transaction of each connection begins; under null, of unknown connections. */
  readonly #newest = new Map<number | null, number>();
  #head: Uint8Array = new Uint8Array();
  #connectionId: number | null = null;

  /** The first entry that is taken follows `after`. */
  constructor(term: number, after: number) {
    this.#term = term;
    this.#scan = new TransactionScan(logIndex(after));
  }

  take(entry: Entry): void {
    const transaction = this.#scan.take(entry);
    if (entry.term !== this.#term || entry.kind !== EntryKind.data) return;
    const { fragment, events } = decodeEntryPayload(entry.payload);
    if (fragment === 0) {
      this.#head = events;
      this.#connectionId = connectionOf(events);
    } else if (this.#connectionId === null && this.#head.length < headBytesMax) {
      this.#head = concatBytes([this.#head, events]);
      this.#connectionId = connectionOf(this.#head);
    }
    if (transaction !== null) this.#newest.set(this.#connectionId, transaction.firstIndex);
  }

  verdict({ after, connectionId }: CommitQuestion): CommitVerdict {
    if ((this.#newest.get(connectionId) ?? 0) > after) return 'committed';
    return (this.#newest.get(null) ?? 0) > after ? 'unknown' : 'absent';
  }
}

/** From the first Query event, which is BEGIN or the statement itself. Null if there is none. */
function connectionOf(events: Uint8Array): number | null {
  try {
    for (let at = 0; at < events.length;) {
      const { type, eventSize } = decodeEventHeader(events, at);
      if (type === EventType.query) return new ByteReader(events, at + eventHeaderBytes).u32();
      at += eventSize;
    }
  } catch (thrown) {
    if (!(thrown instanceof BytesError)) throw thrown;
  }
  return null;
}
