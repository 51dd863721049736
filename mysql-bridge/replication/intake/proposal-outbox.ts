import { fail } from '../../../base/assert.ts';
import { codeOf } from '../../../base/errors.ts';
import type { LogIndex, Term } from '../../../raft/core/types.ts';
import type { ProposalReceipt, Raft } from '../../../raft/raft-api.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';

/** Where a whole transaction ends in the server's binlog, and whether its commit waits there. */
export interface TransactionEnd {
  readonly position: BinlogPosition;
  readonly needsAck: boolean;
  /** These two fields serve latency metrics. See `TimedCommit`. */
  readonly receivedAtMs: number;
  readonly connectionId: number;
}

/** Returns the payload to propose in place of this one, or null while it must wait. */
interface Reviewed {
  released(encoded: Uint8Array): Uint8Array | null;
}

interface Waiting {
  encoded: Uint8Array;
  /** Null if `encoded` is what will be proposed. */
  review: Reviewed | null;
  end: TransactionEnd | null;
  /** Null if nothing holds this payload back, or not any more. */
  mayGo: (() => boolean) | null;
}

/** A transaction whose final payload has been given a log index. */
export interface ProposedTransaction extends TransactionEnd {
  readonly lastIndex: LogIndex;
  readonly term: Term;
}

export type FlushOutcome =
  | { readonly kind: 'empty' }
  /** Raft has too much in flight, or flow control or the review holds one back. */
  | { readonly kind: 'waiting' }
  /**
   * This node does not lead, hands leadership over, or leads in another term: nothing more may be
   * proposed.
   */
  | { readonly kind: 'not-leading'; readonly reason: string };

const batchBytesMax = 4 * 1024 * 1024;
const batchPayloadsMax = 1024;

/**
 * Queues the payloads that Raft has not accepted yet, and proposes them in as few batches as the
 * limits allow. Nothing is lost or reordered when Raft refuses a batch.
 */
export class ProposalOutbox {
  readonly #propose: Raft['propose'];
  readonly #term: Term;
  readonly #waiting: Waiting[] = [];
  #bytes = 0;
  #isFlushing = false;
  /** The log index that the next fragment must get; null between transactions. */
  #nextIndex: number | null = null;

  constructor(term: Term, propose: Raft['propose']) {
    this.#term = term;
    this.#propose = propose;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whole transactions that wait here. */
  get transactions(): number {
    return this.#waiting.filter((each) => each.end !== null).length;
  }

  /**
   * This payload and all later ones wait until `review` has released it, and `mayGo` has returned
   * true once.
   */
  add(
    encoded: Uint8Array,
    mayGo: (() => boolean) | null = null,
    review: Reviewed | null = null,
  ): void {
    this.#waiting.push({ encoded, review, end: null, mayGo });
    this.#bytes += encoded.length;
  }

  /** The payload added last completes its transaction. */
  endTransaction(end: TransactionEnd): void {
    const last = this.#waiting.at(-1);
    if (last !== undefined) last.end = end;
  }

  /** Proposes as much as Raft accepts, and reports each proposed transaction in order. */
  flush(onProposed: (transaction: ProposedTransaction) => void): FlushOutcome {
    // A listener may call `flush` again. The outer call then proposes the rest, in order.
    if (this.#isFlushing) return { kind: 'waiting' };
    this.#isFlushing = true;
    try {
      return this.#flush(onProposed);
    } finally {
      this.#isFlushing = false;
    }
  }

  #flush(onProposed: (transaction: ProposedTransaction) => void): FlushOutcome {
    while (this.#waiting.length > 0) {
      const batch = this.#nextBatch();
      if (batch.length === 0) return { kind: 'waiting' };
      const hasMore = batch.at(-1)?.end === null;
      let receipt: ProposalReceipt;
      try {
        receipt = this.#propose(
          batch.map((each) => each.encoded),
          { hasMore },
        );
      } catch (thrown) {
        const code = codeOf(thrown);
        if (code === 'RAFT_TOO_MANY_IN_FLIGHT') return { kind: 'waiting' };
        if (
          code === 'RAFT_NOT_LEADER' ||
          code === 'RAFT_TRANSFERRING' ||
          code === 'RAFT_SHUTTING_DOWN'
        ) {
          return { kind: 'not-leading', reason: code };
        }
        throw thrown;
      }
      if (receipt.term !== this.#term) {
        return {
          kind: 'not-leading',
          reason: `proposed in term ${receipt.term}, not ${this.#term}`,
        };
      }
      this.#checkContiguous(receipt, hasMore);
      this.#waiting.splice(0, batch.length);
      batch.forEach((each, offset) => {
        this.#bytes -= each.encoded.length;
        if (each.end === null) return;
        const lastIndex = (receipt.firstIndex + offset) as LogIndex;
        const { position, needsAck, receivedAtMs, connectionId } = each.end;
        onProposed({
          position,
          needsAck,
          receivedAtMs,
          connectionId,
          lastIndex,
          term: receipt.term,
        });
      });
    }
    return { kind: 'empty' };
  }

  /**
   * Invariant (G9): the fragments of a transaction have consecutive indexes. Otherwise readers of
   * the log would treat an acked transaction as abandoned.
   */
  #checkContiguous({ firstIndex, count }: ProposalReceipt, hasMore: boolean): void {
    const expected = this.#nextIndex ?? firstIndex;
    if (firstIndex !== expected) fail(`a fragment stands at index ${firstIndex}, not ${expected}`);
    this.#nextIndex = hasMore ? firstIndex + count : null;
  }

  /**
   * Ends the batch at a transaction boundary if possible, because membership changes wait for one.
   */
  #nextBatch(): readonly Waiting[] {
    let bytes = 0;
    let length = 0;
    let wholeLength = 0;
    for (const each of this.#waiting) {
      if (each.review !== null && !this.#release(each, each.review)) break;
      bytes += each.encoded.length;
      if (length === batchPayloadsMax || (length > 0 && bytes > batchBytesMax)) break;
      if (each.mayGo?.() === false) break;
      each.mayGo = null;
      length += 1;
      if (each.end !== null) wholeLength = length;
    }
    return this.#waiting.slice(0, wholeLength || length);
  }

  #release(waiting: Waiting, review: Reviewed): boolean {
    const encoded = review.released(waiting.encoded);
    if (encoded === null) return false;
    this.#bytes += encoded.length - waiting.encoded.length;
    waiting.encoded = encoded;
    waiting.review = null;
    return true;
  }
}
