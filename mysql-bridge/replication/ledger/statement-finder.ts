import { concatBytes } from '../../../base/bytes.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { decodeEventHeader } from '../../formats/binlog/event-header.ts';
import { EventType } from '../../formats/binlog/event-types.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import { GtidSet } from '../../formats/binlog/gtid-set.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import type { ReadableLog } from './log-reader.ts';
import { LogWalk } from './log-walk.ts';
import { findStatementEvent } from './read-statement.ts';
import type { TransactionLedger } from './transaction-ledger.ts';

export interface StatementFinderOptions {
  readonly log: ReadableLog;
  readonly ledger: Pick<
    TransactionLedger,
    'hasTransaction' | 'indexBefore' | 'ledgerIndex' | 'onAdvance'
  >;
  readonly clock: Clock;
}

type Found = QueryEvent | 'rows' | null;

/** Covers the wait for the transaction, the wait for earlier lookups, and the search. */
const deadlineMs = scaledDeadline(5000);
const lookupsMax = 256;
const searchBytesMax = 256 * 1024 * 1024;
const statementBytesMax = 16 * 1024 * 1024;

/** Reads the statement of a committed transaction from this node's log, one search at a time. */
export class StatementFinder {
  readonly #options: StatementFinderOptions;
  #lookups = 0;
  #searches: Promise<unknown> = Promise.resolve();

  constructor(options: StatementFinderOptions) {
    this.#options = options;
  }

  /** Returns `rows` for a transaction without a statement, and null if unknown. Never rejects. */
  async find(text: string): Promise<Found> {
    const gtid = singleGtidOf(text);
    if (gtid === null || this.#lookups >= lookupsMax) return null;
    const late = new AbortController();
    const timedOut = Promise.withResolvers<null>();
    const cancel = after(this.#options.clock, deadlineMs, () => {
      late.abort();
      timedOut.resolve(null);
    });
    return await Promise.race([this.#lookUp(gtid, late.signal), timedOut.promise]).finally(cancel);
  }

  async #lookUp(gtid: Gtid, signal: AbortSignal): Promise<Found> {
    this.#lookups += 1;
    await this.#awaitCommit(gtid, signal);
    // The log may be compacted or closed meanwhile. The store reports damage by itself.
    const search = this.#searches.then(() => this.#search(gtid, signal)).catch(() => null);
    this.#searches = search;
    const found = await search;
    this.#lookups -= 1;
    return found;
  }

  async #awaitCommit(gtid: Gtid, signal: AbortSignal): Promise<void> {
    const { ledger } = this.#options;
    if (ledger.hasTransaction(gtid)) return;
    const over = Promise.withResolvers<void>();
    signal.addEventListener('abort', () => over.resolve());
    const unsubscribe = ledger.onAdvance(() => {
      if (ledger.hasTransaction(gtid)) over.resolve();
    });
    await over.promise;
    unsubscribe();
  }

  async #search(gtid: Gtid, signal: AbortSignal): Promise<Found> {
    const { log, ledger } = this.#options;
    const content = await new LogWalk({ log: limited(log, signal), ledger }).find(gtid);
    return content.kind === 'found' ? await statementIn(content.events) : null;
  }
}

function singleGtidOf(text: string): Gtid | null {
  try {
    const { count, sources } = GtidSet.parse(text);
    const [source] = sources;
    const number = source?.intervals[0]?.first;
    if (count !== 1n || source === undefined || number === undefined) return null;
    return { serverUuid: source.serverUuid, tag: source.tag, number };
  } catch {
    return null;
  }
}

/** A view of the log whose reads fail after the deadline, and after `searchBytesMax`. */
function limited(log: ReadableLog, signal: AbortSignal): ReadableLog {
  let bytes = 0;
  return {
    status: log.status,
    onProgress: (listener) => log.onProgress(listener),
    read: async (range) => {
      signal.throwIfAborted();
      if (bytes > searchBytesMax) throw new Error('the search has read too much');
      const entries = await log.read(range);
      for (const { payload } of entries) bytes += payload.length;
      return entries;
    },
  };
}

async function statementIn(
  fragments: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<Found> {
  let events: Uint8Array = new Uint8Array();
  for await (const fragment of fragments) {
    events = concatBytes([events, fragment]);
    const found = findStatementEvent(events);
    if (found === null) return isCompressed(events) ? null : 'rows';
    if (found.query !== null && !found.isCut) return found.query;
    if (events.length > statementBytesMax) break;
  }
  return null;
}

/** Compression is off on all nodes. It would hide the statement of `CREATE TABLE … SELECT`. */
function isCompressed(events: Uint8Array): boolean {
  const gtidEvent = decodeEventHeader(events);
  return decodeEventHeader(events, gtidEvent.eventSize).type === EventType.transactionPayload;
}
