import { fromUtf8 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/protocol/constants.ts';
import type { StatementKind } from '../statement-kind.ts';

/** The server cannot be asked what these have set for the next transaction. */
const characteristics = /^(?:\s|\/\*[^!*]*\*\/)*set\s+transaction\s[a-z\s,]+;?\s*$/i;
/** An isolation level and an access mode, and some room for repetitions. */
const characteristicsMax = 4;

export interface AnsweredCommand {
  readonly code: number;
  readonly kind: StatementKind;
  /** Its SQL, if it carries any. */
  readonly text: Uint8Array | null;
  /** Returns a copy of the whole command; null if it was too large to keep. */
  readonly packet: () => Uint8Array | null;
}

/**
 * The few commands that a moved session sends again, because their effect cannot be read from the
 * server: COM_SET_OPTION, and SET TRANSACTION while its transaction has not begun.
 */
export class CarriedCommands {
  #option: Uint8Array | null = null;
  /** Null if a later statement may or may not have used them up. */
  #characteristics: Uint8Array[] | null = [];

  /** Why the session cannot move; null if it can. */
  get obstacle(): string | null {
    return this.#characteristics === null ? 'SET TRANSACTION may still be in effect' : null;
  }

  get packets(): readonly Uint8Array[] {
    return [...(this.#option === null ? [] : [this.#option]), ...(this.#characteristics ?? [])];
  }

  /** The server has answered a command without an error. */
  answered({ code, kind, text, packet }: AnsweredCommand, inTransaction: boolean): void {
    const pending = this.#characteristics;
    const hasEnded =
      kind === 'commit' || kind === 'rollback' || code === CommandCode.resetConnection;
    if (code === CommandCode.setOption) this.#option = packet();
    else if (kind === 'set' && text !== null && characteristics.test(fromUtf8(text)))
      this.#add(packet());
    else if (pending?.length === 0) return;
    else if (inTransaction || hasEnded) this.clear();
    else if (kind !== 'none' && kind !== 'set') this.#characteristics = null;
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
