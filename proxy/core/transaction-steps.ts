import { fromUtf8 } from '../../base/bytes.ts';
import { CommandCode } from '../../mysql-bridge/formats/protocol/constants.ts';
import type { StatementKind } from './statement-kind.ts';
import type { StateChange } from './wire/state-report.ts';

/**
 * When leadership is confirmed inside a transaction. `snapshot`: up to the statement that takes the
 * snapshot, and at the end. `once`: only at the end. `each`: for every statement.
 */
export type Confirming = 'snapshot' | 'once' | 'each';

/** The kinds of statement that cannot end a transaction and leave the next one open. */
export const innerKinds: ReadonlySet<StatementKind> = new Set<StatementKind>([
  'table-read',
  'read',
  'locking-read',
  'write',
  'savepoint',
]);

/**
 * The session's choice is a user variable, so a plain MySQL accepts it too. Any statement other
 * than `choiceOn` that names the variable switches it off.
 */
const choiceName = /@binraft_confirm_once\b/i;
const choiceOn = /^\s*set\s+@binraft_confirm_once\s*:?=\s*(?:1|true)[\s;]*$/i;
const atSign = 0x40;
const isolation = /isolation/i;
const trackedList = /session_track_system_variables/i;
const tracksIsolation = /\*|\btransaction_isolation\b/i;
const nextTransactionOnly = /^\s*set\s+transaction\s/i;

export interface StepCommand {
  readonly code: number;
  readonly kind: StatementKind;
  /** The part of the command's SQL that has arrived; null if it has no SQL. */
  readonly text: Uint8Array | null;
}

/** The answer to a command, once it is whole. */
export interface StepAnswer {
  readonly isAnswered: boolean;
  readonly hasFailed: boolean;
  readonly inTransaction: boolean;
  /** More than one result came. */
  readonly isSeries: boolean;
}

/**
 * Decides which commands are steps: commands inside a transaction whose answers may leave without
 * a quorum round of their own. See "Inside a transaction" in proxy/DESIGN.md.
 */
export class TransactionSteps {
  readonly #ofAccount: () => Confirming;
  /** Whether the session has chosen `once`; null if it has not chosen. */
  #choice: boolean | null = null;
  #isRepeatableRead = true;
  /** Otherwise a stored program or dynamic SQL could change the session's level unnoticed. */
  #isLevelReported = true;
  /** The SQL of the latest command, until the server has reported which variables it tracks. */
  #text: Uint8Array | null = null;
  /** The open transaction, or else the next one, may have another level than the session. */
  #isLevelInDoubt = false;
  /** How far leadership has been confirmed for the open transaction. */
  #confirmed: 'nothing' | 'statement' | 'snapshot' = 'nothing';
  #kind: StatementKind = 'none';
  #wasInTransaction = false;
  #isStep = false;

  constructor(ofAccount: () => Confirming) {
    this.#ofAccount = ofAccount;
  }

  /** Returns whether the response may be sent at once, provided that a transaction stays open. */
  begin(
    command: StepCommand,
    before: { readonly inTransaction: boolean; readonly isAutocommit: boolean },
  ): boolean {
    if (command.code === CommandCode.resetConnection) this.clear();
    this.#readSettings(command);
    this.#kind = command.kind;
    this.#text = command.text;
    this.#wasInTransaction = before.inTransaction;
    this.#isStep = this.#maySkipRound(command, before.isAutocommit);
    return this.#isStep;
  }

  /** Whether the response to the latest command may be sent before leadership is confirmed. */
  mayLeave({ isAnswered, hasFailed, inTransaction, isSeries }: StepAnswer): boolean {
    return this.#isStep && isAnswered && !hasFailed && inTransaction && !isSeries;
  }

  /** The server has reported a change of the session. */
  report(change: StateChange): void {
    if (change.kind !== 'variable') return;
    if (trackedList.test(change.name)) {
      this.#isLevelReported = tracksIsolation.test(change.value);
      this.#text = null;
    }
    if (change.name !== 'transaction_isolation') return;
    this.#isRepeatableRead = change.value === 'REPEATABLE-READ';
    this.#isLevelInDoubt = true;
  }

  /** The latest command has been answered. */
  answered({ hasFailed, inTransaction, isSeries }: StepAnswer): void {
    const kind = this.#kind;
    if (isSeries || !innerKinds.has(kind)) this.#readTrackedList();
    this.#text = null;
    this.#kind = 'none';
    this.#isStep = false;
    const hasEnded = this.#wasInTransaction && !inTransaction;
    // A procedure, or several statements, can choose a level and begin a transaction.
    const isOpaque = isSeries || (kind === 'other' && !hasEnded);
    const isChained = (kind === 'commit' || kind === 'rollback') && inTransaction;
    if (isOpaque || isChained) this.#isLevelInDoubt = true;
    else if (hasEnded) this.#isLevelInDoubt = false;
    // An error may have ended the transaction, and does not say so.
    if (!inTransaction || hasFailed || kind === 'begin') this.#confirmed = 'nothing';
    else if (kind === 'table-read') this.#confirmed = 'snapshot';
    else if (this.#confirmed === 'nothing' && innerKinds.has(kind)) this.#confirmed = 'statement';
  }

  /** The server has given the session its defaults again. */
  clear(): void {
    this.#choice = null;
    this.#isLevelReported = true;
    this.#isRepeatableRead = true;
    this.#isLevelInDoubt = false;
    this.#confirmed = 'nothing';
  }

  #confirming(): Confirming {
    if (this.#choice === true) return 'once';
    const ofAccount = this.#ofAccount();
    return this.#choice === false && ofAccount === 'once' ? 'each' : ofAccount;
  }

  #maySkipRound({ code, kind }: StepCommand, isAutocommit: boolean): boolean {
    const confirming = this.#confirming();
    const inTransaction = this.#wasInTransaction;
    if (confirming === 'each') return false;
    if (kind === 'begin') return !inTransaction;
    const isPrepare = code === CommandCode.stmtPrepare;
    if (confirming === 'once')
      return isPrepare ? inTransaction : innerKinds.has(kind) && (inTransaction || !isAutocommit);
    if (!this.#isRepeatableRead || this.#isLevelInDoubt) return false;
    if (kind === 'table-read' || kind === 'read') return this.#confirmed === 'snapshot';
    const isTentative = isPrepare || kind === 'write' || kind === 'savepoint';
    return isTentative && this.#confirmed !== 'nothing';
  }

  /** A new list of tracked variables is reported only if it names itself. */
  #readTrackedList(): void {
    if (this.#text !== null && trackedList.test(fromUtf8(this.#text)))
      this.#isLevelReported = false;
    if (!this.#isLevelReported) this.#isRepeatableRead = false;
  }

  /**
   * The server does not report a level that is set for the next transaction only, and reports
   * nothing to a session that has turned tracking off. So the text counts until a report comes.
   */
  #readSettings({ code, kind, text }: StepCommand): void {
    if (text === null) return;
    const isSet = kind === 'set';
    if (!isSet && !(this.#confirming() === 'once' && text.includes(atSign))) return;
    const sql = fromUtf8(text);
    if (choiceName.test(sql)) this.#choice = code === CommandCode.query && choiceOn.test(sql);
    if (!isSet || !isolation.test(sql)) return;
    this.#isLevelInDoubt = true;
    if (!nextTransactionOnly.test(sql)) this.#isRepeatableRead = false;
  }
}
