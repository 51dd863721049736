import { ByteReader, BytesError, concatBytes, fromLatin1, latin1 } from '../../../base/bytes.ts';
import { Capability, CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { skipQueryAttributes } from '../../../mysql-bridge/formats/protocol/query-attributes.ts';
import type { ToldError } from '../client-error.ts';
import type { LoginFacts } from '../login/login-machine.ts';
import { queryPacket, type Script } from '../own-statements.ts';
import { RunningStatement } from '../running-statement.ts';
import type { SessionEffect, SessionMachineOptions } from '../session-types.ts';
import { type CommandRule, judgeCommand } from '../wire/command-table.ts';
import type { StateChange } from '../wire/state-report.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { CommandPlans } from './command-plans.ts';
import type { Refusal } from './refusal.ts';
import { ReportedSettings } from './reported-settings.ts';
import { dialectOf } from './setting-rules.ts';
import { StatementGuard } from './statement-guard.ts';

/** This much of a command with a statement is kept back until it is judged. */
export const statementHeadBytesMax: number = 16 * 1024;

/** At most 128 characters, as SIGNAL takes no more. */
const leftOutText =
  'binraft left a statement of this dump out: system tables and accounts of nodes stay as they are (docs/developing/sql.md)';

/** Whether a command with this first byte carries a statement. */
export function hasText(code: number): boolean {
  return code === CommandCode.query || code === CommandCode.stmtPrepare;
}

/** Applies the statement guard to the commands of a session. */
export class CommandGuard {
  readonly #options: SessionMachineOptions;
  readonly #statements: StatementGuard;
  readonly #running: RunningStatement;
  readonly #reported: ReportedSettings;
  readonly #plans: CommandPlans;
  #capabilities = 0;
  /** The server's default, to which COM_RESET_CONNECTION returns. */
  #serverCollation = 0;
  #code = -1;
  /** A text is on its way whose end has not been seen. */
  #isReading = false;
  #mayLeaveOut = false;

  constructor(options: SessionMachineOptions, user: () => string) {
    const ordinaryUser = (): string | null => (user() === options.administrator ? null : user());
    const { access, reservedUsers, serverSettings } = options;
    const alterBytesMax = (access === 'read-write' ? options.alterTableBytesMax : null) ?? null;
    this.#options = options;
    this.#running = new RunningStatement(options.suspects);
    this.#statements = new StatementGuard({
      access,
      ordinaryUser,
      reservedUsers,
      serverSettings,
      collectsAlters: alterBytesMax !== null,
    });
    this.#reported = new ReportedSettings(serverSettings);
    this.#plans = new CommandPlans(this.#statements, alterBytesMax);
  }

  /** The latest command, which has passed to its end, holds no more than one statement. */
  get isOneStatement(): boolean {
    return this.#code !== CommandCode.query || this.#statements.statementCount <= 1;
  }

  /** Without its script, the latest text would fail or give the client another result. */
  get needsScript(): boolean {
    return this.#statements.keyChange !== null || this.#statements.rewrites.length > 0;
  }

  /** A login or a change of user has begun. */
  logIn(login: LoginFacts): void {
    this.#capabilities = login.capabilities;
    this.#serverCollation = login.serverCollation;
    this.#restart(login.collation);
    this.#statements.learn({ serverVersion: login.serverVersion });
    this.#statements.chooseSchema(login.schema);
  }

  /** The server has reported a change of the session. */
  report(change: StateChange): void {
    if (change.kind === 'schema') this.#statements.learn({ schema: change.name.toLowerCase() });
    else {
      this.#statements.learn(dialectOf(change.name, change.value));
      this.#reported.report(change.name, change.value);
    }
  }

  /** The next bytes of the response to the client's command. */
  answer(bytes: Uint8Array): void {
    this.#running.answered(bytes);
  }

  answered(response: {
    readonly hasFailed: boolean;
    readonly preparedId: number;
  }): readonly SessionEffect[] {
    const isPrepared = this.#code === CommandCode.stmtPrepare;
    this.#statements.answered(response.hasFailed || isPrepared);
    if (isPrepared && !response.hasFailed) this.#plans.prepared(response.preparedId);
    this.#code = -1;
    return this.#running.end();
  }

  /** The server went away in the middle of the latest command. */
  cut(): readonly SessionEffect[] {
    return this.#running.cut();
  }

  /** How a command is answered, or why it does not pass, judged by as much of it as is here. */
  begin(run: Run, options: { readonly hasEscapes: boolean }): CommandRule | ToldError {
    const verdict = this.#judge(run, options);
    if ('code' in verdict) return verdict;
    return this.#running.begin(run, { text: this.textOf(run), ...options }) ?? verdict;
  }

  #judge(run: Run, { hasEscapes }: { readonly hasEscapes: boolean }): CommandRule | ToldError {
    const verdict = judgeCommand(run.code);
    this.#code = run.code;
    this.#mayLeaveOut = false;
    this.#isReading = hasText(run.code) && !run.isLast;
    if (typeof verdict === 'string') return { code: verdict };
    if (isReset(run)) return { code: 'PROXY_COMMAND_REFUSED' };
    if (run.code === CommandCode.initDb) {
      const nameAt = run.headerBytes + 1;
      this.#statements.chooseSchema(fromLatin1(run.bytes.subarray(nameAt, nameAt + 255)));
    }
    if (run.code === CommandCode.resetConnection) this.#restart(this.#serverCollation);
    const text = this.textOf(run);
    const reported = this.#reportedRefusal(run, text);
    if (reported !== null) return toldOf(reported);
    const refusal = text && this.#statements.begin(text, { isWhole: run.isLast, hasEscapes });
    if (refusal === null) return verdict;
    if (run.code !== CommandCode.query) return toldOf(refusal);
    this.#mayLeaveOut = this.#statements.mayLeaveOut(refusal);
    // The server's own node judges the statement again, and runs the script.
    const isLeftToScript = !this.#mayLeaveOut && this.#plans.asksServer(refusal);
    return isLeftToScript ? verdict : toldOf(refusal);
  }

  #reportedRefusal(run: Run, text: Uint8Array | null): Refusal | null {
    const isStatement = text !== null || run.code === CommandCode.stmtExecute;
    if (!this.#reported.isAnyChanged || !isStatement) return null;
    const sql = fromLatin1(text?.subarray(0, statementHeadBytesMax) ?? new Uint8Array());
    return this.#reported.refusal(this.#statements.parse(sql));
  }

  #restart(collation: number): void {
    this.#statements.restart(collation);
    this.#reported.clear();
    this.#plans.clear();
  }

  /** Judges more of the same command. The server does not have all of it, and has done nothing. */
  goOn(run: Run): ToldError | null {
    if (!this.#isReading || run.isFirst) return null;
    this.#isReading = !run.isLast;
    const text = run.bytes.subarray(run.headerBytes);
    const refusal = this.#statements.goOn(text, { isLast: run.isLast });
    return refusal === null ? null : toldOf(refusal);
  }

  /**
   * What the session runs for a command that has just passed; null to send the command as it is.
   * Only the server's own node does this, or a forwarded command would be rewritten twice.
   */
  scriptFor(run: Run, inTransaction: boolean): Script | null {
    if (!run.isLast || this.#options.isLocal?.() !== true) return null;
    return this.#plans.scriptFor(run, this.textOf(run), inTransaction);
  }

  /**
   * A packet for the server in place of the refused command that ends with this run; the server
   * answers it with a warning. Null when the client must be told the error.
   */
  replacement(run: Run): Uint8Array | null {
    // A command of several wire packets would have to be answered by a later number than the
    // server's.
    const isReplaced = this.#mayLeaveOut && run.sequence === 0;
    this.#mayLeaveOut = false;
    if (!isReplaced) return null;
    return this.query(`SIGNAL SQLSTATE '01000' SET MESSAGE_TEXT = '${leftOutText}'`);
  }

  /** A COM_QUERY for this session. `sql` has one character for each byte. */
  query(sql: string): Uint8Array {
    return queryPacket(sql, this.#capabilities);
  }

  /** The client's command with another text. An execution of a prepared text becomes a query. */
  withText(run: Run, sql: string): Uint8Array {
    if (!hasText(run.code)) return this.query(sql);
    const payload = run.bytes.subarray(run.headerBytes);
    const head = payload.subarray(0, this.#textOffset(payload));
    return encodePacket(concatBytes([head, latin1(sql)]), 0);
  }

  /** The SQL in as much of a command as is here; null when it carries none. */
  textOf(run: Run): Uint8Array | null {
    const payload = run.bytes.subarray(run.headerBytes);
    return hasText(run.code) ? payload.subarray(this.#textOffset(payload)) : null;
  }

  /** Past the end when attributes in front of the text fill all that is there. */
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

/** Two flags of COM_REFRESH mean RESET REPLICA and RESET BINARY LOGS. */
function isReset({ bytes, code, headerBytes }: Run): boolean {
  return code === CommandCode.refresh && ((bytes[headerBytes + 1] ?? 0) & 0xc0) !== 0;
}

function toldOf({ code, text }: Refusal): ToldError {
  return text === null ? { code } : { code, detail: text };
}
