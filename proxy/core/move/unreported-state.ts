import { fromLatin1 } from '../../../base/bytes.ts';
import type { StatementKind } from '../statement-kind.ts';
import type { StateChange } from '../wire/state-report.ts';
import { isWatched } from './watched-variables.ts';

const maySetSavepoint = /savepoint|call\b|execute\b/i;
/** MySQL allows PREPARE in no function or trigger, and HANDLER in no stored program. */
const mayNameObject = /prepare|call|execute|handler/i;
const asksForId = /\bconnection_id`?\s*\(/i;
const mayStore = /\b(?:insert|update|replace|set|call)\b/i;
const underscore = 0x5f;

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
  /** It has sent something that can leave a statement from PREPARE, or an open HANDLER. */
  mayHaveNamedObjects = false;
  /** Rows or variables may name it by its id, which another session can have on the next server. */
  hasStoredId = false;
  /** Those of `watched-variables.ts` that the server has reported as set. */
  readonly reportedVariables: Set<string> = new Set();

  report(change: StateChange): void {
    if (isWatched(change)) this.reportedVariables.add(change.name);
  }

  answered({ isWhole, kind, text }: AnsweredStatement, answer: StatementAnswer): void {
    const { hasFailed, isSeries } = answer;
    const isOpaque = isSeries || kind === 'other' || kind === 'savepoint';
    const sql = isOpaque || kind === 'set' || kind === 'rollback' ? fromLatin1(text) : '';
    const isEnd = kind === 'commit' || (kind === 'rollback' && !/\bto\b/i.test(sql));
    // A session in a transaction does not move, and its end clears the savepoints.
    if (!hasFailed && (isEnd || answer.inTransaction)) this.mayHaveSavepoint = false;
    this.#recordSavepoint(isOpaque && (!isWhole || maySetSavepoint.test(sql)), answer);
    this.mayHaveNamedObjects ||= kind === 'prepare' || (isOpaque && !isWhole);
    this.hasStoredId ||= (sql !== '' || kind === 'write') && storesId(text);
    this.mayHaveNamedObjects ||= mayNameObject.test(sql);
  }

  clear(): void {
    this.mayHaveSavepoint = false;
    this.mayHaveNamedObjects = false;
    this.hasStoredId = false;
    this.reportedVariables.clear();
  }

  #recordSavepoint(maySet: boolean, { hasFailed, isAutocommit }: StatementAnswer): void {
    // An error has no status, so it can hide that autocommit was turned off.
    if (isAutocommit && !hasFailed) this.mayHaveSavepoint = false;
    else this.mayHaveSavepoint ||= maySet;
  }
}

/** Every write passes here, so only a text with the function's name is decoded. */
function storesId(text: Uint8Array): boolean {
  for (let at = text.indexOf(underscore); at >= 0; at = text.indexOf(underscore, at + 1)) {
    if (!hasLetters(text, at - 'connection'.length, 'connection')) continue;
    const sql = fromLatin1(text);
    return asksForId.test(sql) && mayStore.test(sql);
  }
  return false;
}

/** `letters` are in lower case, and match in any case. */
function hasLetters(text: Uint8Array, at: number, letters: string): boolean {
  for (let step = 0; step < letters.length; step += 1)
    if (((text[at + step] ?? 0) | 0x20) !== letters.charCodeAt(step)) return false;
  return true;
}
