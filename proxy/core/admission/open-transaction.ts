import { fromLatin1 } from '../../../base/bytes.ts';
import type { StatementKind } from '../statement-kind.ts';
import { innerKinds, type StepAnswer } from '../transaction-steps.ts';

/**
 * - `everything`: the command starts new work, and may wait or be refused for any reason.
 * - `freshness`: it may read in a new transaction, but the old one may still hold locks.
 * - `nothing`: it stays inside a transaction that was admitted, or only ends it.
 */
export type AdmissionNeed = 'everything' | 'freshness' | 'nothing';

export interface NextCommand {
  readonly kind: StatementKind;
  /** Its SQL; null if it carries none. */
  readonly text: Uint8Array | null;
  readonly isWhole: boolean;
}

/** A semicolon in a string counts too, which costs a wait at worst. */
const secondStatement = /;\s*\S/;

/**
 * Knows whether a session is still in the transaction that was admitted. The server says whether a
 * transaction is open, but not whether it is a new one, and says nothing with an error. So only
 * commands that cannot begin another transaction are taken to continue the old one.
 */
export class OpenTransaction {
  #state: 'none' | 'admitted' | 'in-doubt' = 'none';
  #isWorkStarted = false;

  get isAdmitted(): boolean {
    return this.#state !== 'none';
  }

  needOf({ isWhole, kind, text }: NextCommand): AdmissionNeed {
    if (this.#state === 'none') return 'everything';
    if (kind === 'none') return 'nothing';
    const sql = text === null ? '' : fromLatin1(text);
    if (!isWhole || secondStatement.test(sql)) return 'freshness';
    // The first read of the new transaction waits instead, when the old locks are gone.
    if (isBoundary(kind)) return /snapshot/i.test(sql) ? 'freshness' : 'nothing';
    return innerKinds.has(kind) && this.#state === 'admitted' ? 'nothing' : 'freshness';
  }

  /** The command has been admitted as work, and so has the transaction that it leaves open. */
  startWork(): void {
    this.#isWorkStarted = true;
  }

  /** The next read must wait, although it may be in the same transaction. */
  doubt(): void {
    if (this.#state === 'admitted') this.#state = 'in-doubt';
  }

  answered(
    { hasFailed, inTransaction, isSeries }: Omit<StepAnswer, 'isAnswered'>,
    kind: StatementKind,
  ): void {
    const hasEnded = this.isAdmitted && isBoundary(kind) && !hasFailed && !isSeries;
    if (!inTransaction || hasEnded) this.#state = 'none';
    else if (this.#isWorkStarted) this.#state = 'admitted';
    this.#isWorkStarted = false;
    if (hasFailed) this.doubt();
  }
}

function isBoundary(kind: StatementKind): boolean {
  return kind === 'begin' || kind === 'commit' || kind === 'rollback';
}
