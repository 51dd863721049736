import { fromLatin1 } from '../../../base/bytes.ts';
import type { StatementKind } from '../statement-kind.ts';
import type { StateChange } from '../wire/state-report.ts';
import { isWatched } from './watched-variables.ts';

const maySetSavepoint = /savepoint|call\b|execute\b/i;
/** MySQL allows PREPARE in no function or trigger, and HANDLER in no stored program. */
const mayNameObject = /prepare|call|execute|handler/i;
const setsTransaction = /set(?:\s|\/\*[^*]*\*\/)+transaction\b/i;

export interface AnsweredStatement {
  readonly kind: StatementKind;
  /** Its SQL, or that of the prepared statement that it executes. */
  readonly text: Uint8Array;
  /** `text` is the complete statement. */
  readonly isWhole: boolean;
}

export interface StatementAnswer {
  readonly hasFailed: boolean;
  readonly inTransaction: boolean;
  readonly isAutocommit: boolean;
  /** More than one result came. */
  readonly isSeries: boolean;
}

/**
 * State that a session may have, and that its server does not show. A doubt can only end the
 * session, or make the move carry more.
 */
export class UnreportedState {
  /** Without autocommit, MySQL takes a savepoint before it says that a transaction has begun. */
  mayHaveSavepoint = false;
  /** SET TRANSACTION may be pending. Version 0.2.0 does not report that in a session's state. */
  mayHaveSetTransaction = false;
  /** It has sent something that can leave a statement from PREPARE, or an open HANDLER. */
  mayHaveNamedObjects = false;
  /** Those of `watched-variables.ts` that the server has reported as set. */
  readonly reportedVariables: Set<string> = new Set();

  report(change: StateChange): void {
    if (isWatched(change)) this.reportedVariables.add(change.name);
  }

  answered({ isWhole, kind, text }: AnsweredStatement, answer: StatementAnswer): void {
    const { hasFailed, isAutocommit, isSeries } = answer;
    const isOpaque = isSeries || kind === 'other' || kind === 'savepoint';
    const sql = isOpaque || kind === 'set' || kind === 'rollback' ? fromLatin1(text) : '';
    const isEnd = kind === 'commit' || (kind === 'rollback' && !/\bto\b/i.test(sql));
    // A session in a transaction does not move, and the end of the transaction clears both.
    if (!hasFailed && (isEnd || answer.inTransaction)) this.#endTransaction();
    // An error has no status, so it can hide that autocommit was turned off.
    if (isAutocommit && !hasFailed) this.mayHaveSavepoint = false;
    else if (isOpaque) this.mayHaveSavepoint ||= !isWhole || maySetSavepoint.test(sql);
    this.mayHaveNamedObjects ||= kind === 'prepare' || (isOpaque && !isWhole);
    if (sql !== '') this.#recordText(sql);
  }

  clear(): void {
    this.#endTransaction();
    this.mayHaveNamedObjects = false;
    this.reportedVariables.clear();
  }

  #recordText(sql: string): void {
    this.mayHaveNamedObjects ||= mayNameObject.test(sql);
    this.mayHaveSetTransaction ||= setsTransaction.test(sql);
  }

  #endTransaction(): void {
    this.mayHaveSavepoint = false;
    this.mayHaveSetTransaction = false;
  }
}
