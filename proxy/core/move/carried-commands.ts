import { fromUtf8 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/protocol/constants.ts';
import type { StatementKind } from '../statement-kind.ts';

/** The server cannot be asked what these have set for the next transaction, so the text decides. */
const characteristics = /^(?:\s|\/\*[^!*]*\*\/)*set\s+transaction\s/i;
/** Every way to write them, wherever in a text. */
const anyCharacteristics =
  /(?<!\b(?:start|session|local|global)\s{1,8})\btransaction\s+(?:isolation|read)\b|@@`?transaction_(?:isolation|read_only)`?\s*:?=/i;
/** A SET with a subquery uses the characteristics up, and one for the session replaces them. */
const touchesCharacteristics = /\(|transaction/i;
/** An isolation level and an access mode, and some room for repetitions. */
const characteristicsMax = 4;

export interface AnsweredCommand {
  readonly code: number;
  readonly kind: StatementKind;
  /** Its SQL, or that of the prepared statement that it executes; null if there is none. */
  readonly text: Uint8Array | null;
  /** Returns a copy of the whole command; null if it was too large to keep. */
  readonly packet: () => Uint8Array | null;
}

export interface CommandAnswer {
  readonly hasFailed: boolean;
  readonly inTransaction: boolean;
  /** More than one result came. */
  readonly isSeries: boolean;
}

/**
 * The few commands that a moved session sends again, because their effect cannot be read from the
 * server: COM_SET_OPTION, and SET TRANSACTION while its transaction has not begun.
 */
export class CarriedCommands {
  #option: Uint8Array | null = null;
  /** Null if it is not known what holds for the next transaction. */
  #characteristics: Uint8Array[] | null = [];

  /** Why the session cannot move; null if it can. */
  get obstacle(): string | null {
    return this.#characteristics === null ? 'SET TRANSACTION may still be in effect' : null;
  }

  get packets(): readonly Uint8Array[] {
    return [...(this.#option === null ? [] : [this.#option]), ...(this.#characteristics ?? [])];
  }

  answered(command: AnsweredCommand, answer: CommandAnswer): void {
    const { code, kind } = command;
    // Without autocommit, an open transaction after an error is only a guess.
    const isUsedUp = !answer.hasFailed && answer.inTransaction;
    if (code === CommandCode.setOption && !answer.hasFailed) this.#option = command.packet();
    else if (isUsedUp || code === CommandCode.resetConnection) this.clear();
    else if (kind !== 'none') this.#follow(command, answer);
  }

  /** Works out what a statement has left for the next transaction. */
  #follow({ code, kind, text, packet }: AnsweredCommand, answer: CommandAnswer): void {
    const mayHoldSet = kind === 'set' || kind === 'other' || answer.isSeries;
    const sql = mayHoldSet && text !== null ? fromUtf8(text) : '';
    const isPlain = !answer.hasFailed && !answer.isSeries;
    if (isPlain && code === CommandCode.query && characteristics.test(sql)) this.#add(packet());
    else if (anyCharacteristics.test(sql)) this.#characteristics = null;
    else if (this.#characteristics?.length === 0) return;
    else if (isPlain && (kind === 'commit' || kind === 'rollback')) this.clear();
    else if (!isPlain || kind !== 'set' || touchesCharacteristics.test(sql))
      this.#characteristics = null;
  }

  /** The session has been reset. Its options stay. */
  clear(): void {
    this.#characteristics = [];
  }

  #add(packet: Uint8Array | null): void {
    const pending = this.#characteristics;
    const isKept = packet !== null && pending !== null && pending.length < characteristicsMax;
    this.#characteristics = isKept ? [...pending, packet] : null;
  }
}
