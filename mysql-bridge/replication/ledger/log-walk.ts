import type { Entry } from '../../../raft/core/entry.ts';
import { type LogIndex, logIndex } from '../../../raft/core/types.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Gtid } from '../../formats/binlog/gtid.ts';
import type { LoggedContent, LoggedContents } from '../cut/binlog-comparison.ts';
import { type ReadableLog, readLog } from './log-reader.ts';
import type { TransactionLedger } from './transaction-ledger.ts';
import { type LoggedTransaction, TransactionScan } from './transaction-scan.ts';

interface Step {
  readonly transaction: LoggedTransaction;
  /** The entry that completes it. */
  readonly final: Entry;
}

/**
 * Looks up transactions by GTID in one forward pass over the committed log. It uses the ledger's
 * marks to skip long ranges between two lookups.
 */
export class LogWalk implements LoggedContents {
  readonly #log: ReadableLog;
  readonly #ledger: Pick<TransactionLedger, 'ledgerIndex' | 'indexBefore'>;
  #scan: TransactionScan | null = null;
  /** The newest entry walked over. */
  #index = logIndex(0);
  #batches: AsyncGenerator<readonly Entry[]> | null = null;
  /** The entries that were read ahead, in reverse order. */
  #ahead: Entry[] = [];

  constructor(options: {
    readonly log: ReadableLog;
    readonly ledger: Pick<TransactionLedger, 'ledgerIndex' | 'indexBefore'>;
  }) {
    this.#log = options.log;
    this.#ledger = options.ledger;
  }

  async find(gtid: Gtid): Promise<LoggedContent> {
    // Most often it is the next one.
    const next = this.#scan === null ? null : await this.#next(this.#scan);
    if (next !== null && isOf(next, gtid)) return this.#found(next);
    const before = this.#ledger.indexBefore(gtid);
    if (before + 1 < this.#log.status.firstIndex) return { kind: 'compacted' };
    if (this.#scan === null || before > this.#index) this.#skipTo(before);
    for (;;) {
      const step = this.#scan === null ? null : await this.#next(this.#scan);
      if (step === null) return { kind: 'out-of-order' };
      if (isOf(step, gtid)) return this.#found(step);
    }
  }

  #skipTo(after: LogIndex): void {
    this.#index = after;
    this.#scan = new TransactionScan(after);
    this.#batches = null;
    this.#ahead = [];
  }

  /** Null at the end of what is committed, which may have moved when it is called again. */
  async #next(scan: TransactionScan): Promise<Step | null> {
    for (;;) {
      const final = this.#ahead.pop();
      if (final === undefined) {
        if (await this.#readOn()) continue;
        return null;
      }
      this.#index = final.index;
      const transaction = scan.take(final);
      if (transaction !== null) return { transaction, final };
    }
  }

  async #readOn(): Promise<boolean> {
    let batch = await this.#batches?.next();
    if (batch === undefined || batch.done === true) {
      const range = { first: logIndex(this.#index + 1), last: this.#ledger.ledgerIndex };
      this.#batches = readLog(this.#log, range);
      batch = await this.#batches.next();
    }
    if (batch.done === true) return false;
    this.#ahead = batch.value.toReversed();
    return true;
  }

  #found({ transaction, final }: Step): LoggedContent {
    const { firstIndex, finalIndex } = transaction;
    if (firstIndex === finalIndex) return { kind: 'found', events: eventsOf([final]) };
    return { kind: 'found', events: this.#fragments(firstIndex, finalIndex) };
  }

  /** Reads the fragments again, so that a large transaction is never in memory as a whole. */
  async *#fragments(first: LogIndex, last: LogIndex): AsyncGenerator<Uint8Array> {
    for await (const entries of readLog(this.#log, { first, last })) yield* eventsOf(entries);
  }
}

function* eventsOf(entries: readonly Entry[]): Generator<Uint8Array> {
  for (const { payload } of entries) yield decodeEntryPayload(payload).events;
}

function isOf({ transaction }: Step, gtid: Gtid): boolean {
  const found = transaction.gtid;
  return (
    found.number === gtid.number && found.serverUuid === gtid.serverUuid && found.tag === gtid.tag
  );
}
