import { concatBytes } from '../../../base/bytes.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { type Entry, EntryKind } from '../../../raft/core/entry.ts';
import { logIndex } from '../../../raft/core/types.ts';
import type { Raft } from '../../../raft/raft-api.ts';
import { decodeEntryPayload } from '../../formats/binlog/entry-payload.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import type { QueryEvent } from '../../formats/binlog/statement-events.ts';
import type { StatementBatch, StatementOrigin } from '../../formats/sql/committed-statement.ts';
import { type ReadableLog, readLog } from './log-reader.ts';
import { findStatementEvent, type StatementEvent } from './read-statement.ts';
import { TransactionScan } from './transaction-scan.ts';

export interface FedStatement extends StatementOrigin {
  readonly query: QueryEvent;
  readonly isCut: boolean;
}

export interface StatementFeedOptions {
  readonly raft: ReadableLog & Pick<Raft, 'onChange' | 'progress' | 'readIndexOfLeader' | 'status'>;
  /** After a crash: the index up to which the last process had dealt with the statements. */
  readonly resumeAfter?: number | undefined;
  readonly clock: Clock;
  /** No statement is reported before this resolves. */
  readonly ready?: Promise<void> | undefined;
  readonly onBatch: (batch: StatementBatch<FedStatement>) => void;
}

/** The log is read this long after a commit, so that one read serves many commits. */
const delayMs = 50;
const statementBytesMax = 16 * 1024 * 1024;

/**
 * Reports the DDL and account statements of the log as they are committed. It begins when the node
 * first sees a commit of the current term, or after a crash at `resumeAfter`. Entries that it
 * cannot read leave a gap between batches.
 */
export class StatementFeed {
  readonly #options: StatementFeedOptions;
  readonly #closing = new AbortController();
  readonly #unsubscribe: readonly (() => void)[];
  /** The newest entry that was read; null before the beginning. */
  #index: number | null = null;
  /** The leader's commit index at the first contact after a crash. */
  #recoveredUpTo = 0;
  #isAskingLeader = false;
  #scan = new TransactionScan(logIndex(0));
  /** The first events of the latest transaction, and the statement in them. */
  #head: Uint8Array = new Uint8Array();
  #found: StatementEvent | null = null;
  /** The two latest terms in which this node has led. */
  #ownTerms: readonly number[] = [];
  /** Not null while a read is due or under way. */
  #cancelRead: (() => void) | null = null;

  constructor(options: StatementFeedOptions) {
    const { raft } = options;
    this.#options = options;
    this.#unsubscribe = [
      raft.onChange(() => this.#followStatus()),
      raft.onProgress(() => this.#planRead()),
    ];
    this.#followStatus();
  }

  /** The feed has not yet reported all that was committed around a crash. */
  get isRecovering(): boolean {
    return this.#options.resumeAfter !== undefined && (this.#index ?? -1) < this.#recoveredUpTo;
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#cancelRead?.();
    this.#closing.abort();
  }

  #followStatus(): void {
    const { role, term } = this.#options.raft.status;
    const [latest = 0] = this.#ownTerms;
    if (role === 'leader' && term !== latest) this.#ownTerms = [term, latest];
    this.#planRead();
  }

  #planRead(): void {
    const { clock, raft } = this.#options;
    if (this.#index === null && raft.status.isTailDecided) this.#begin();
    const from = this.#index;
    if (from === null || this.#cancelRead !== null || raft.progress.commitIndex <= from) return;
    this.#cancelRead = after(clock, delayMs, () => void this.#readAfter(from));
  }

  #begin(): void {
    const { onBatch, raft, resumeAfter } = this.#options;
    if (resumeAfter === undefined) {
      const upTo = raft.progress.commitIndex;
      this.#skipTo(upTo);
      onBatch({ after: upTo, upTo, statements: [] });
    } else if (!this.#isAskingLeader) void this.#resume(resumeAfter);
  }

  /** This node's own commit index may still be below the last changes of its former clients. */
  async #resume(index: number): Promise<void> {
    this.#isAskingLeader = true;
    const upTo = await this.#options.raft.readIndexOfLeader().catch(() => null);
    this.#isAskingLeader = false;
    if (upTo === null || this.#closing.signal.aborted) return;
    this.#recoveredUpTo = upTo;
    this.#skipTo(Math.min(index, upTo));
    this.#planRead();
  }

  async #readAfter(index: number): Promise<void> {
    const { raft, ready } = this.#options;
    const { signal } = this.#closing;
    await ready;
    const last = raft.progress.commitIndex;
    try {
      for await (const entries of readLog(raft, { first: logIndex(index + 1), last, signal }))
        this.#take(entries);
    } catch {
      // The log was compacted or closed meanwhile. The store reports damage by itself.
      const compacted = raft.status.firstIndex - 1;
      this.#skipTo(compacted > (this.#index ?? 0) ? compacted : last);
    }
    this.#cancelRead = null;
    if (!signal.aborted) this.#planRead();
  }

  #skipTo(index: number): void {
    this.#index = index;
    this.#scan = new TransactionScan(logIndex(index));
  }

  #take(entries: readonly Entry[]): void {
    const before = this.#index ?? 0;
    const statements = entries.flatMap((entry) => this.#statementEndedBy(entry) ?? []);
    this.#index = before + entries.length;
    this.#options.onBatch({ after: before, upTo: this.#index, statements });
  }

  #statementEndedBy(entry: Entry): FedStatement | null {
    const transaction = this.#scan.take(entry);
    if (entry.kind !== EntryKind.data) return null;
    const { fragment, events } = decodeEntryPayload(entry.payload);
    if (fragment === 0 || (this.#found?.isCut === true && this.#head.length < statementBytesMax)) {
      this.#head = fragment === 0 ? events : concatBytes([this.#head, events]);
      this.#found = findStatementEvent(this.#head);
    }
    if (transaction === null || !this.#found?.query) return null;
    const { index, term } = entry;
    const { query, isCut } = this.#found;
    const isRecovered = index <= this.#recoveredUpTo;
    const origin = { index, term, isOwnTerm: this.#ownTerms.includes(term), isRecovered };
    const gtid = formatGtid(transaction.gtid);
    return { ...origin, connectionId: query.threadId, gtid, query, isCut };
  }
}
