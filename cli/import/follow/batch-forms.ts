import {
  firstCarefulForm,
  nextCarefulForm,
} from '../../../mysql-bridge/replication/replay/careful-form.ts';
import type { CarefulTry } from '../../../mysql-bridge/replication/replay/row-rewriter.ts';
import { OtherFormNeeded } from './interruptions.ts';
import type { RowsRefused } from './row-batch.ts';

/**
 * Work that most sources never need, and that would cost speed. `savepoints`: they are set in the
 * cluster too. `zones`: the transactions of a batch have the same time zone.
 */
type Precaution = 'savepoints' | 'zones';

/** What earlier attempts have learned about how the next batches must be applied. Pure. */
export class BatchForms {
  readonly #precautions = new Set<Precaution>();
  /** A refused transaction is among so many next ones. */
  #suspects = 0;
  #careful: CarefulTry | null = null;

  /** Batches are halved until the refused transaction is alone. */
  get transactionsMax(): number {
    return this.#suspects > 0 ? Math.ceil(this.#suspects / 2) : Number.POSITIVE_INFINITY;
  }

  /** The form of the next transaction, if the cluster has refused it. */
  get careful(): CarefulTry | null {
    return this.#careful;
  }

  has(precaution: Precaution): boolean {
    return this.#precautions.has(precaution);
  }

  /** Ends the attempt if it has worked without this precaution so far. */
  require(precaution: Precaution): void {
    if (this.has(precaution)) return;
    this.#precautions.add(precaution);
    throw new OtherFormNeeded();
  }

  /** So many transactions are no longer the next ones. */
  pass(transactions: number): void {
    this.#suspects = Math.max(0, this.#suspects - transactions);
    if (transactions > 0) this.#careful = null;
  }

  /** False if no other form is left to try. */
  retry(refusal: RowsRefused): boolean {
    this.#suspects = refusal.transactions.length;
    if (this.#suspects > 1) return true;
    const tried = this.#careful;
    const form = tried ? nextCarefulForm(tried.form, refusal, tried.choices) : firstCarefulForm;
    const choices = { hasKeylessRows: false, hasHiddenValues: false, mayHaveStaleRows: false };
    this.#careful = form && { form, choices };
    return form !== null;
  }
}
