import { completing } from '../../formats/binlog/completed-transaction.ts';
import type { EntryPayload } from '../../formats/binlog/entry-payload.ts';
import type { Rejection, ReviewVerdict } from './intake-review.ts';

export interface VerdictListeners {
  /** The verdict has arrived. */
  readonly wake: () => void;
  /** The transaction is about to be proposed with other bytes. */
  readonly complete: () => void;
  /** Called once, when the transaction's turn has come and it must not be proposed. */
  readonly reject: (rejection: Rejection) => void;
}

/** A transaction in the outbox that waits for its review, or that the review has changed. */
export class ReviewedTransaction {
  readonly #first: EntryPayload;
  readonly #listeners: VerdictListeners;
  #verdict: ReviewVerdict | 'pending' | 'rejected' = 'pending';
  #complete: ((encoded: Uint8Array) => Uint8Array) | null = null;

  constructor(
    first: EntryPayload,
    verdict: ReviewVerdict | Promise<ReviewVerdict>,
    listeners: VerdictListeners,
  ) {
    this.#first = first;
    this.#listeners = listeners;
    if (!(verdict instanceof Promise)) this.#verdict = verdict;
    else
      void verdict.then((arrived) => {
        this.#verdict = arrived;
        listeners.wake();
      });
  }

  /** Returns the payload to propose in place of this one, or null while there is none. */
  released(encoded: Uint8Array): Uint8Array | null {
    const verdict = this.#verdict;
    if (typeof verdict === 'string') return null;
    if (verdict.kind === 'pass') return encoded;
    if (verdict.kind === 'reject') {
      this.#verdict = 'rejected';
      this.#listeners.reject(verdict);
      return null;
    }
    this.#listeners.complete();
    this.#complete ??= completing(this.#first, verdict);
    return this.#complete(encoded);
  }
}
