import { ByteReader, BytesError, concatBytes, utf8 } from '../../../base/bytes.ts';
import {
  Capability,
  CommandCode,
  wireHeaderBytes,
} from '../../../mysql-bridge/protocol/constants.ts';
import { isErr, readErr, writeErr } from '../../../mysql-bridge/protocol/err-packet.ts';
import { encodePacket } from '../../../mysql-bridge/protocol/packet-writer.ts';
import { skipQueryAttributes } from '../../../mysql-bridge/protocol/query-attributes.ts';
import type { ClientErrorCode } from '../client-error.ts';
import { RunningStatement } from '../running-statement.ts';
import type { SessionEffect } from '../session-types.ts';
import type { Suspects } from '../suspects.ts';
import { type CommandRule, judgeCommand } from '../wire/command-table.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { withoutAnsi } from './ansi-mode.ts';
import { KeyChange, mayBeWritten } from './key-change.ts';
import type { Refusal } from './refusal.ts';
import { beginsWithSet } from './sql-lexer.ts';
import type { GuardContext } from './statement.ts';
import { StatementGuard } from './statement-guard.ts';

/**
 * As much of a command with a statement is kept back until it is judged, if it is not there as a
 * whole.
 */
export const statementHeadBytesMax: number = 16 * 1024;

/** What a client is told; `detail` in place of what the table of errors says of the code. */
export interface ToldError {
  readonly code: ClientErrorCode;
  readonly detail?: string;
}

/** At most 128 characters, as SIGNAL takes no more. */
const leftOutText =
  'binraft left a statement of this dump out: system tables and accounts of nodes stay as they are (docs/developing/sql.md)';

/** Longer statements are sent as they are. */
const writtenBytesMax = 16 * 1024;

/** Whether a command with this first byte carries a statement. */
export function hasText(code: number): boolean {
  return code === CommandCode.query || code === CommandCode.stmtPrepare;
}

/** The statement guard as the commands of a session pass it. */
export class CommandGuard {
  readonly #statements: StatementGuard;
  readonly #running: RunningStatement;
  #capabilities = 0;
  /** A text is on its way whose end has not been seen. */
  #isReading = false;
  #mayLeaveOut = false;
  /** Sent in place of the text at hand, one character for each byte. */
  #written: string | null = null;
  #keyChange: KeyChange | null = null;

  constructor(
    options: Pick<GuardContext, 'access' | 'reservedUsers'> & { readonly suspects: Suspects },
  ) {
    this.#running = new RunningStatement(options.suspects);
    this.#statements = new StatementGuard(options);
  }

  /** `capabilities`: those that both sides have. */
  loggedIn(login: { readonly schema: string | null; readonly capabilities: number }): void {
    this.#capabilities = login.capabilities;
    this.#statements.chooseSchema(login.schema ?? '');
  }

  changedUser(schema: string): void {
    this.#statements.forgetVariables();
    this.#statements.chooseSchema(schema);
  }

  answered(hasFailed: boolean): readonly SessionEffect[] {
    this.#statements.answered(hasFailed);
    return this.#running.end();
  }

  /** The server went away in the middle of the latest command. */
  cut(): readonly SessionEffect[] {
    return this.#running.cut();
  }

  /** How a command is answered, or why it does not pass, by as much of it as is here. */
  begin(run: Run, options: { readonly hasEscapes: boolean }): CommandRule | ToldError {
    const verdict = this.#judge(run, options);
    if ('code' in verdict && this.#written === null) return verdict;
    const refusal = this.#running.begin(run, { text: this.textOf(run), ...options });
    if (refusal !== null) this.#written = null;
    return refusal ?? verdict;
  }

  #judge(run: Run, options: { readonly hasEscapes: boolean }): CommandRule | ToldError {
    const verdict = judgeCommand(run.code);
    this.#mayLeaveOut = false;
    this.#written = null;
    this.#keyChange = null;
    this.#isReading = hasText(run.code) && !run.isLast;
    if (typeof verdict === 'string') return { code: verdict };
    const payload = run.bytes.subarray(run.headerBytes);
    if (run.code === CommandCode.initDb) {
      this.#statements.chooseSchema(String.fromCharCode(...payload.subarray(1, 256)));
    }
    if (run.code === CommandCode.resetConnection) this.#statements.forgetVariables();
    if (!hasText(run.code)) return verdict;
    const text = payload.subarray(this.#textOffset(payload));
    if (run.code === CommandCode.query && run.isLast) this.#write(text);
    const refusal = this.#statements.begin(this.#written === null ? text : bytesOf(this.#written), {
      isWhole: run.isLast,
      hasEscapes: options.hasEscapes,
    });
    // Nothing is wrong with one that is written anew: it goes the way on which another command
    // takes its place.
    if (refusal === null) return this.#written === null ? verdict : { code: 'PROXY_NOT_EXECUTED' };
    this.#written = null;
    this.#mayLeaveOut = run.code === CommandCode.query && this.#statements.mayLeaveOut(refusal);
    return toldOf(refusal);
  }

  /**
   * The same of more of it. The server does not have the command whole yet, and has done nothing.
   */
  goOn(run: Run): ToldError | null {
    if (!this.#isReading || run.isFirst) return null;
    this.#isReading = !run.isLast;
    const text = run.bytes.subarray(run.headerBytes);
    const refusal = this.#statements.goOn(text, { isLast: run.isLast });
    return refusal === null ? null : toldOf(refusal);
  }

  /**
   * A whole packet for the server in place of the refused command that ends with this run: it
   * answers with a warning. Null when the client must be told an error.
   */
  replacement(run: Run): Uint8Array | null {
    if (this.#written !== null) return this.#query(bytesOf(this.#written));
    // A command of several wire packets would have to be answered by a later number than the
    // server's.
    if (!this.#mayLeaveOut || run.sequence > 0) return null;
    return this.#query(utf8(`SIGNAL SQLSTATE '01000' SET MESSAGE_TEXT = '${leftOutText}'`));
  }

  /**
   * The answer as the client is to have it. Null when it was an error about a key that the
   * statement changes, and another form of the statement is sent: the server has done nothing yet
   * and the client has heard nothing, so it is the same turn still.
   */
  answer(received: Uint8Array, effects: SessionEffect[]): Uint8Array | null {
    this.#running.answered(received);
    const change = this.#keyChange;
    if (change === null || !isWholeErr(received)) return received;
    const next = change.afterError(readErr(received.subarray(wireHeaderBytes)).number, received);
    switch (next?.kind) {
      case 'send':
        effects.push({ kind: 'to-server', bytes: this.#query(bytesOf(next.sql)) });
        return null;
      case 'tell':
        return next.error;
      case 'explain':
        return explained(next.text);
      default:
        return received;
    }
  }

  #query(sql: Uint8Array): Uint8Array {
    const hasAttributes = (this.#capabilities & Capability.queryAttributes) !== 0;
    const head = [CommandCode.query, ...(hasAttributes ? [0, 1] : [])];
    return encodePacket(concatBytes([new Uint8Array(head), sql]), 0);
  }

  /**
   * Statements that MySQL would carry out differently on each node, as they are the same on all.
   */
  #write(text: Uint8Array): void {
    if (text.length > writtenBytesMax || !isOpening(text)) return;
    const sql = fromBytes(text);
    this.#keyChange = KeyChange.of(sql);
    const written = this.#keyChange?.sql ?? withoutAnsi(sql) ?? sql;
    if (written !== sql) this.#written = written;
  }

  /** The SQL in as much of a command as is here; null when it carries none. */
  textOf(run: Run): Uint8Array | null {
    const payload = run.bytes.subarray(run.headerBytes);
    return hasText(run.code) ? payload.subarray(this.#textOffset(payload)) : null;
  }

  /** Behind the end when attributes in front of the text fill all that is there. */
  #textOffset(payload: Uint8Array): number {
    const hasAttributes = (this.#capabilities & Capability.queryAttributes) !== 0;
    if (payload[0] !== CommandCode.query || !hasAttributes) return 1;
    try {
      const reader = new ByteReader(payload, 1);
      skipQueryAttributes(reader);
      return reader.offset;
    } catch (thrown) {
      if (thrown instanceof BytesError) return payload.length;
      throw thrown;
    }
  }
}

/** Most commands are told by their first letters. */
function isOpening(text: Uint8Array): boolean {
  const first = String.fromCharCode(text.find((byte) => byte > 0x20) ?? 0);
  return ('#-/Aa'.includes(first) || beginsWithSet(text)) && mayBeWritten(fromBytes(text));
}

function isWholeErr(packet: Uint8Array): boolean {
  const [low = 0, middle = 0, high = 0] = packet;
  const length = low + middle * 0x100 + high * 0x10000;
  return packet.length === wireHeaderBytes + length && isErr(packet.subarray(wireHeaderBytes));
}

function fromBytes(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

function explained(message: string): Uint8Array {
  return encodePacket(writeErr({ number: 1235, sqlState: '42000', message }), 1);
}

function toldOf({ code, text }: Refusal): ToldError {
  return text === null ? { code } : { code, detail: text };
}
