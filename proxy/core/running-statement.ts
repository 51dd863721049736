import { CommandCode, wireHeaderBytes } from '../../mysql-bridge/formats/protocol/constants.ts';
import { type SqlDialect, usualDialect } from '../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ProxyClientError } from './client-error.ts';
import type { SessionEffect, SessionMachineOptions } from './session-types.ts';
import { statementDigest } from './statement-digest.ts';
import type { SuspectStatements } from './suspect-statements.ts';
import type { Run } from './wire/wire-cutter.ts';

/** The number of prepared statements whose text is kept. Older ones cannot be reported. */
const preparedMax = 1000;
const textBytesMax = 4096;
/** The packet header, the OK byte and the statement id. */
const preparedHeadBytes = wireHeaderBytes + 5;

interface SqlText {
  /** Null if the command has no SQL. */
  readonly text: Uint8Array | null;
  readonly dialect: SqlDialect;
}

const nothing: SqlText = { text: null, dialect: usualDialect };

/**
 * Tracks the statement that a session is running, to find statements that crash MySQL. Its digest
 * is reported if the server is lost meanwhile, or if a suspected statement completes.
 */
export class RunningStatement {
  readonly #suspects: SuspectStatements;
  readonly #access: SessionMachineOptions['access'];
  #sql = nothing;
  #isPreparing = false;
  readonly #prepared = new Map<number, SqlText>();

  constructor({ access, suspects }: Pick<SessionMachineOptions, 'access' | 'suspects'>) {
    this.#access = access;
    this.#suspects = suspects;
  }

  /** Takes the first part of a command. Returns the error that refuses it, or null. */
  begin(run: Run, sql: SqlText): ProxyClientError | null {
    this.#sql = sql;
    this.#isPreparing = run.code === CommandCode.stmtPrepare;
    if (run.code === CommandCode.resetConnection || run.code === CommandCode.changeUser) {
      this.#prepared.clear();
    }
    const idEnd = run.headerBytes + 5;
    if (run.code === CommandCode.stmtExecute && run.bytes.length >= idEnd) {
      this.#sql = this.#prepared.get(idAt(run.bytes, idEnd - 4)) ?? nothing;
    }
    const digest = this.#suspects.isEmpty ? null : this.#digest;
    return digest === null ? null : this.#suspects.refusalOf(digest, this.#access);
  }

  /** The next bytes of the response. */
  answered(bytes: Uint8Array): void {
    if (!this.#isPreparing) return;
    this.#isPreparing = false;
    const isPrepared = bytes.length >= preparedHeadBytes && bytes[wireHeaderBytes] === 0;
    if (!isPrepared || this.#sql.text === null) return;
    const [oldest] = this.#prepared.keys();
    if (oldest !== undefined && this.#prepared.size >= preparedMax) this.#prepared.delete(oldest);
    // The text is copied, so that the statement does not retain the whole chunk.
    const text = this.#sql.text.slice(0, textBytesMax);
    this.#prepared.set(idAt(bytes, wireHeaderBytes + 1), { ...this.#sql, text });
  }

  /** The server has responded, so the statement did not crash it. */
  end(): readonly SessionEffect[] {
    const digest = this.#suspects.isEmpty ? null : this.#digest;
    this.#sql = nothing;
    const isSuspect = digest !== null && this.#suspects.has(digest);
    return isSuspect ? [{ kind: 'suspect-ended', digest }] : [];
  }

  /** The server connection was lost during the statement. */
  cut(): readonly SessionEffect[] {
    const digest = this.#digest;
    return digest === null ? [] : [{ kind: 'statement-cut', digest }];
  }

  get #digest(): string | null {
    const { text, dialect } = this.#sql;
    return text === null ? null : statementDigest(text, dialect);
  }
}

function idAt(bytes: Uint8Array, offset: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(offset, true);
}
