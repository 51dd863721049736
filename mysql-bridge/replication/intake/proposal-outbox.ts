import { assert } from '../../../base/assert.ts';
import { codeOf } from '../../../base/errors.ts';
import type { LogIndex, Term } from '../../../raft/core/types.ts';
import type { ProposalReceipt, Raft } from '../../../raft/raft-api.ts';
import type { BinlogPosition } from '../../formats/binlog/position.ts';

/** Where a whole transaction ends in the server's binlog, and whether its commit waits there. */
export interface TransactionEnd {
  readonly position: BinlogPosition;
  readonly needsAck: boolean;
  /** For who measures: see `TimedCommit`. */
  readonly receivedAtMs: number;
  readonly connectionId: number;
}

interface Waiting {
  readonly encoded: Uint8Array;
  end: TransactionEnd | null;
  /** Null if nothing holds this payload back, or not any more. */
  mayGo: (() => boolean) | null;
}

/** A final payload now has a place in the log. */
export interface ProposedTransaction extends TransactionEnd {
  readonly lastIndex: LogIndex;
  readonly term: Term;
}

export type FlushOutcome =
  | { readonly kind: 'empty' }
  /** Raft has too much in flight, or flow control holds a transaction back. */
  | { readonly kind: 'waiting' }
  /**
   * This node does not lead, hands leadership over, or leads in another term: nothing more may be
   * proposed.
   */
  | { readonly kind: 'not-leading'; readonly reason: string };

const batchBytesMax = 4 * 1024 * 1024;
const batchPayloadsMax = 1024;

/**
 * Payloads in the order received that Raft has not accepted yet. All that waits goes in as few
 * proposals as limits allow; nothing is lost or reordered when Raft says no.
 */
export class ProposalOutbox {
  readonly #propose: Raft['propose'];
  readonly #term: Term;
  readonly #waiting: Waiting[] = [];
  #bytes = 0;
  #isFlushing = false;
  /** Where the next fragment must stand; null between transactions. */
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

  /** This payload and all later ones wait until `mayGo` has returned true once. */
  add(encoded: Uint8Array, mayGo: (() => boolean) | null = null): void {
    this.#waiting.push({ encoded, end: null, mayGo });
    this.#bytes += encoded.length;
  }

  /** The payload added last completes its transaction. */
  endTransaction(end: TransactionEnd): void {
    const last = this.#waiting.at(-1);
    if (last !== undefined) last.end = end;
  }

  /** Proposes what Raft takes; tells of each transaction that got its place, in order. */
  flush(onProposed: (transaction: ProposedTransaction) => void): FlushOutcome {
    // Who is told of a proposal may ask for a flush himself: the one under way takes what waits, in
    // order.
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
      this.#checkPlace(receipt, hasMore);
      this.#waiting.splice(0, batch.length);
      batch.forEach((each, offset) => {
        this.#bytes -= each.encoded.length;
        if (each.end === null) return;
        const lastIndex = (receipt.firstIndex + offset) as LogIndex;
        onProposed({ ...each.end, lastIndex, term: receipt.term });
      });
    }
    return { kind: 'empty' };
  }

  /**
   * Invariant (HAZARDS G9): no entry stands between two fragments. Readers of the log would take
   * the transaction for abandoned, and its ack would be for nothing.
   */
  #checkPlace({ firstIndex, count }: ProposalReceipt, hasMore: boolean): void {
    const expected = this.#nextIndex ?? firstIndex;
    assert(firstIndex === expected, `a fragment stands at index ${firstIndex}, not ${expected}`);
    this.#nextIndex = hasMore ? firstIndex + count : null;
  }

  /** Ends with a transaction where it can: only there may Raft change its members. */
  #nextBatch(): readonly Waiting[] {
    let bytes = 0;
    let length = 0;
    let wholeLength = 0;
    for (const each of this.#waiting.slice(0, batchPayloadsMax)) {
      bytes += each.encoded.length;
      if (length > 0 && bytes > batchBytesMax) break;
      if (each.mayGo?.() === false) break;
      each.mayGo = null;
      length += 1;
      if (each.end !== null) wholeLength = length;
    }
    return this.#waiting.slice(0, wholeLength || length);
  }
}
