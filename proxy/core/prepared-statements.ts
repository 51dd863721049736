import { CommandCode } from '../../mysql-bridge/protocol/constants.ts';
import { kindOf, type StatementKind } from './statement-kind.ts';
import type { Run } from './wire/wire-cutter.ts';

/**
 * As many statements as a server allows by default (`max_prepared_stmt_count`). Those past it are
 * not remembered, and their executions count as `other`.
 */
const statementsMax = 16_382;

/** The statements that a session has prepared with COM_STMT_PREPARE. */
export class PreparedStatements {
  readonly #kinds = new Map<number, StatementKind>();
  #preparing: StatementKind | null = null;

  /** Returns the kind of the statement that the command runs. `text` is its SQL, if it has any. */
  begin(run: Run, text: Uint8Array | null): StatementKind {
    this.#preparing = null;
    switch (run.code) {
      case CommandCode.query:
        return text === null ? 'other' : kindOf(text, run.isLast);
      case CommandCode.stmtPrepare:
        this.#preparing = text === null ? 'other' : kindOf(text, run.isLast);
        return 'none';
      case CommandCode.stmtExecute:
        return this.#kinds.get(statementIdOf(run)) ?? 'other';
      case CommandCode.stmtClose:
        this.#kinds.delete(statementIdOf(run));
        return 'none';
      case CommandCode.resetConnection:
        this.clear();
        return 'none';
      default:
        return 'none';
    }
  }

  answered(response: { readonly hasFailed: boolean; readonly preparedId: number }): void {
    const kind = this.#preparing;
    this.#preparing = null;
    if (kind === null || response.hasFailed || this.#kinds.size >= statementsMax) return;
    this.#kinds.set(response.preparedId, kind);
  }

  /** The server has dropped all statements of the session. */
  clear(): void {
    this.#kinds.clear();
  }
}

/** 0, which no statement has, if the command is too short. */
function statementIdOf({ bytes, headerBytes }: Run): number {
  const idAt = headerBytes + 1;
  if (bytes.length < idAt + 4) return 0;
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(idAt, true);
}
