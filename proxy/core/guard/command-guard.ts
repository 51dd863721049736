import { ByteReader, BytesError, concatBytes, fromLatin1, latin1 } from '../../../base/bytes.ts';
import { Capability, CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import type { DefinitionQuestion } from '../../../mysql-bridge/formats/protocol/definition-question.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { skipQueryAttributes } from '../../../mysql-bridge/formats/protocol/query-attributes.ts';
import { keyChangeOf } from '../../../mysql-bridge/formats/sql/key-change.ts';
import type { ProxyClientError } from '../client-error.ts';
import type { LoginFacts } from '../login/login-machine.ts';
import { queryPacket, type Script } from '../own-statements.ts';
import { RunningStatement } from '../running-statement.ts';
import type { SessionEffect, SessionMachineOptions } from '../session-types.ts';
import { type CommandRule, classifyCommand } from '../wire/command-table.ts';
import type { StateChange } from '../wire/state-report.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { CommandPlans } from './command-plans.ts';
import { gtidTracking, restoringGtidTracking } from './gtid-tracking.ts';
import { KeptWarnings } from './kept-warnings.ts';
import type { Refusal } from './refusal.ts';
import { ReportedSettings } from './reported-settings.ts';
import type { SessionReading } from './session-dialect.ts';
import { dialectOf } from './setting-rules.ts';
import { StatementGuard } from './statement-guard.ts';

/** Up to this many bytes of an SQL command are buffered until the guard has checked them. */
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
  readonly #warnings = new KeptWarnings();
  #capabilities = 0;
  /** The server's default, to which COM_RESET_CONNECTION returns. */
  #serverCollation = 0;
  #code = -1;
  /** The end of the current SQL text has not arrived yet. */
  #isReading = false;
  #mayLeaveOut = false;
  #isGtidTrackingOff = false;
  /** The status flag for backslashes at the previous command; null if there was none. */
  #escapesFlag: boolean | null = null;
  /** The server has reported the SQL mode since that command began. */
  #isModeReported = false;

  constructor(options: SessionMachineOptions, user: () => string) {
    const ordinaryUser = (): string | null => (user() === options.administrator ? null : user());
    const { access, reservedUsers, serverSettings } = options;
    const alterBytesMax = (access === 'read-write' ? options.alterTableBytesMax : null) ?? null;
    this.#options = options;
    this.#running = new RunningStatement(options);
    this.#statements = new StatementGuard({
      access,
      ordinaryUser,
      reservedUsers,
      serverSettings,
      collectsAlters: alterBytesMax !== null,
    });
    this.#reported = new ReportedSettings(serverSettings);
    this.#plans = new CommandPlans(this.#statements, {
      alterBytesMax,
      mayWrite: access === 'read-write',
    });
  }

  /** The latest command, which has been read completely, has at most one statement. */
  get isOneStatement(): boolean {
    return this.#code !== CommandCode.query || this.#statements.statementCount <= 1;
  }

  /** Without its script, the latest text would fail or give the client another result. */
  get needsScript(): boolean {
    const { parts, rewrites } = this.#statements;
    const changesKey = parts?.statements.some(({ statement }) => keyChangeOf(statement) !== null);
    return changesKey === true || rewrites.length > 0;
  }

  get reading(): SessionReading {
    return this.#statements.reading;
  }

  get hasKeptWarnings(): boolean {
    return this.#warnings.hasAny;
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
    else if (change.name === gtidTracking) this.#isGtidTrackingOff = change.value === 'OFF';
    else {
      this.#isModeReported ||= change.name === 'sql_mode';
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

  /** Reports that the server connection was lost during the latest command. */
  cut(): readonly SessionEffect[] {
    return this.#running.cut();
  }

  /**
   * Checks the first part of a command. Returns its protocol rule, or the error that refuses it.
   */
  begin(run: Run, status: { readonly hasEscapes: boolean }): CommandRule | ProxyClientError {
    this.#followFlag(status.hasEscapes);
    const dialect = this.reading;
    const verdict = this.#check(run, dialect);
    if ('code' in verdict) return verdict;
    return this.#running.begin(run, { text: this.textOf(run), dialect }) ?? verdict;
  }

  /** A procedure that sets the SQL mode leaves the status flag wrong, so a report outweighs it. */
  #followFlag(hasEscapes: boolean): void {
    if (hasEscapes !== this.#escapesFlag && !this.#isModeReported)
      this.#statements.learn({ hasEscapes });
    this.#escapesFlag = hasEscapes;
    this.#isModeReported = false;
  }

  #check(
    run: Run,
    { hasEscapes }: { readonly hasEscapes: boolean },
  ): CommandRule | ProxyClientError {
    const verdict = classifyCommand(run.code);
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
    if (reported !== null) return clientErrorOf(reported);
    const refusal = text && this.#statements.begin(text, { isWhole: run.isLast, hasEscapes });
    if (refusal === null) return verdict;
    if (run.code !== CommandCode.query) return clientErrorOf(refusal);
    this.#mayLeaveOut = this.#statements.mayLeaveOut(refusal);
    // The server's own node checks the statement again, and runs the script.
    const isLeftToScript = !this.#mayLeaveOut && this.#plans.asksServer(refusal);
    return isLeftToScript ? verdict : clientErrorOf(refusal);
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
    this.#escapesFlag = null;
    this.#isModeReported = false;
    this.#isGtidTrackingOff = false;
    this.#plans.clear();
    this.#warnings.clear();
  }

  /** Checks the next part of the command. The server lacks the rest, so it has executed nothing. */
  goOn(run: Run): ProxyClientError | null {
    if (!this.#isReading || run.isFirst) return null;
    this.#isReading = !run.isLast;
    const text = run.bytes.subarray(run.headerBytes);
    const refusal = this.#statements.goOn(text, { isLast: run.isLast });
    if (run.isLast) this.#plans.passUnplanned(this.#statements.parts);
    return refusal === null ? null : clientErrorOf(refusal);
  }

  /** What the server's own node must review before `run` is sent; null if there is nothing. */
  takeDefinitions(run: Run): Omit<DefinitionQuestion, 'connectionId'> | null {
    const { access, isLocal } = this.#options;
    const statements = run.isLast && hasText(this.#code) ? this.#statements.takeDefinitions() : [];
    if (statements.length === 0 || access !== 'read-write' || isLocal?.() !== true) return null;
    return { characterSet: this.reading.clientSet, schema: this.reading.schema, statements };
  }

  /**
   * Returns the script for a command that has just passed; null to send the command unchanged. Only
   * the server's own node runs scripts, or a forwarded command would be rewritten twice.
   */
  scriptFor(run: Run, inTransaction: boolean): Script | null {
    if (!run.isLast || this.#options.isLocal?.() !== true) {
      this.#warnings.clear();
      this.#plans.passUnplanned();
      return null;
    }
    const text = this.textOf(run);
    const shown = this.#warnings.scriptFor(run.code === CommandCode.query ? text : null);
    const planned = this.#plans.scriptFor(run, text, inTransaction);
    const script = planned === null ? shown : this.#warnings.keeping(planned);
    // MySQL refuses to change that variable inside a transaction.
    if (!this.#isGtidTrackingOff || inTransaction) return script;
    this.#isGtidTrackingOff = false;
    return restoringGtidTracking(script);
  }

  /**
   * Returns a statement that only raises a warning, to be sent instead of the refused command that
   * ends with `run`. Returns null if the client must get the error.
   */
  replacement(run: Run): Uint8Array | null {
    // After a multi-packet command, the client expects a higher sequence number than the server
    // would use.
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

  /** The part of the command's SQL that has arrived; null if the command has no SQL. */
  textOf(run: Run): Uint8Array | null {
    const payload = run.bytes.subarray(run.headerBytes);
    return hasText(run.code) ? payload.subarray(this.#textOffset(payload)) : null;
  }

  /** Returns the payload's length if query attributes fill all the bytes that have arrived. */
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

function clientErrorOf({ code, text }: Refusal): ProxyClientError {
  return text === null ? { code } : { code, detail: text };
}
