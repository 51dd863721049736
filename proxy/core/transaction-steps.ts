import { fromUtf8 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/protocol/constants.ts';
import { beginsWithSet } from './guard/sql-lexer.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * As many statements as a server allows by default (`max_prepared_stmt_count`). The oldest one past
 * it is forgotten, and its answers wait.
 */
const preparedMax = 16_382;
/** Behind blanks, brackets and comments that the server does not carry out. */
const firstWord = /^(?:[\s(]|\/\*[^!+*][^*]*\*\/)*([a-z]+)/i;
const wordBytesMax = 256;
/** None of them can end a transaction and leave the next one open. */
const inner: ReadonlySet<string> = new Set([
  'select',
  'insert',
  'update',
  'delete',
  'replace',
  'with',
  'table',
  'values',
]);
const opening: ReadonlySet<string> = new Set(['begin', 'start']);

/** A plain MySQL takes it too. Any other statement that names the variable switches it off. */
const choiceName = /@binraft_confirm_once\b/i;
const choiceOn = /^\s*set\s+@binraft_confirm_once\s*:?=\s*(?:1|true)[\s;]*$/i;
const atSign = 0x40;

type Step = 'inner' | 'opening' | null;

/** The answer to a command, once it is whole. */
export interface StepAnswer {
  readonly isAnswered: boolean;
  readonly hasFailed: boolean;
  readonly inTransaction: boolean;
  /** More than one result came. */
  readonly isSeries: boolean;
  /** The id of the statement that was prepared. */
  readonly preparedId: number;
}

/**
 * Which commands are steps inside a transaction. What a step answers need not be confirmed by
 * itself: leadership that is confirmed behind the end of the transaction covers all of it.
 */
export class TransactionSteps {
  /** Prepared statements that are steps. */
  readonly #prepared = new Map<number, Step>();
  #preparing: Step = null;
  #isStep = false;
  /** What the session has chosen; null: as its account. */
  #choice: boolean | null = null;
  readonly #isOfAccount: () => boolean;

  constructor(isOfAccount: () => boolean) {
    this.#isOfAccount = isOfAccount;
  }

  /**
   * True: the answer to this command may leave at once, if a transaction is open behind it. `text`:
   * its SQL, as much as is here; null when it carries none.
   */
  begin(
    run: Run,
    text: Uint8Array | null,
    before: { readonly inTransaction: boolean; readonly isAutocommit: boolean },
  ): boolean {
    if (run.code === CommandCode.resetConnection) this.clear();
    if (text !== null) this.#choose(run, text);
    if (!this.#isOn) return false;
    const isPrepare = run.code === CommandCode.stmtPrepare;
    const step = text === null ? this.#preparedStep(run) : stepOf(text);
    this.#preparing = isPrepare ? step : null;
    if (isPrepare) this.#isStep = step !== null && before.inTransaction;
    else if (step === 'opening') this.#isStep = !before.inTransaction;
    else this.#isStep = step === 'inner' && (before.inTransaction || !before.isAutocommit);
    return this.#isStep;
  }

  /** Whether the answer to the latest command may leave, though nothing confirms it yet. */
  mayLeave({ isAnswered, hasFailed, inTransaction, isSeries }: StepAnswer): boolean {
    return this.#isStep && isAnswered && !hasFailed && inTransaction && !isSeries;
  }

  /** The latest command has been answered. */
  answered({ hasFailed, preparedId }: StepAnswer): void {
    const step = this.#preparing;
    this.#preparing = null;
    this.#isStep = false;
    if (step === null || hasFailed) return;
    this.#prepared.set(preparedId, step);
    const [oldest] = this.#prepared.keys();
    if (this.#prepared.size > preparedMax && oldest !== undefined) this.#prepared.delete(oldest);
  }

  /** The server has dropped all statements and variables of the session. */
  clear(): void {
    this.#prepared.clear();
    this.#choice = null;
  }

  get #isOn(): boolean {
    return this.#choice ?? this.#isOfAccount();
  }

  #choose({ code }: Run, text: Uint8Array): void {
    if (!(this.#isOn ? text.includes(atSign) : beginsWithSet(text))) return;
    const sql = fromUtf8(text);
    if (choiceName.test(sql)) this.#choice = code === CommandCode.query && choiceOn.test(sql);
  }

  #preparedStep({ bytes, code, headerBytes }: Run): Step {
    const idAt = headerBytes + 1;
    if (code !== CommandCode.stmtExecute || bytes.length < idAt + 4) return null;
    const id = new DataView(bytes.buffer, bytes.byteOffset).getUint32(idAt, true);
    return this.#prepared.get(id) ?? null;
  }
}

function stepOf(text: Uint8Array): Step {
  const head = fromUtf8(text.subarray(0, wordBytesMax));
  const word = firstWord.exec(head)?.[1]?.toLowerCase() ?? '';
  if (inner.has(word)) return 'inner';
  return opening.has(word) ? 'opening' : null;
}
