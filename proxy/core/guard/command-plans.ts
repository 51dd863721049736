import { ByteReader, fromLatin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { createsRoutine } from '../../../mysql-bridge/formats/sql/routine-creator.ts';
import type { Script } from '../own-statements.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { alterScript, needsAlterScript } from './alter-script.ts';
import { type CommandParts, needsOwnTurn } from './command-parts.ts';
import { denialScriptOf } from './denial-scripts.ts';
import { engineConversion } from './engine-rewrites.ts';
import { flushScript } from './flush-script.ts';
import { IndirectPlans, isIndirect, mentionsDdl } from './indirect-plans.ts';
import { keyScript } from './key-script.ts';
import { loggingScriptOf } from './logging-script.ts';
import { dependsOnSettings, readSettings, underSettings } from './prepared-settings.ts';
import type { Refusal } from './refusal.ts';
import { routineScript } from './routine-script.ts';
import { answerOf, withCommand, withWarning } from './script-steps.ts';
import { type CommandPart, type CommandText, sentKeyChange, sentText } from './sent-statement.ts';
import { type Plan, seriesPlan, setsUpAccounts } from './series-script.ts';
import type { SessionReading } from './session-dialect.ts';
import { ignoredTrustChange } from './setting-rules.ts';
import { settingScript } from './setting-script.ts';
import type { Statement } from './statement.ts';
import type { StatementGuard } from './statement-guard.ts';
import { rewritten, writtenTextOf } from './text-edits.ts';
import { doubtfulAssignments, unchangedScript } from './unchanged-script.ts';

/** Drivers execute DDL right after they prepare it, so only the newest statements are kept. */
const preparedMax = 64;
/** The argument of COM_REFRESH with which the mysqldump of MySQL 8.0 flushes the logs. */
const refreshLogs = 2;
const directVerbs: ReadonlySet<string> = new Set([
  'alter',
  'create',
  'flush',
  'grant',
  'revoke',
  'set',
]);

/** A prepared statement keeps the schema, character set and mode that it was prepared under. */
interface PreparedPlan {
  readonly plan: Plan | null;
  readonly reading: SessionReading;
  /** See `readSettings`. Null if they do not matter. */
  settings: string | null;
}

/** Turns what the statement guard found in a command into the script that the session runs. */
export class CommandPlans {
  readonly #statements: StatementGuard;
  readonly #alterBytesMax: number | null;
  readonly #indirect: IndirectPlans | null;
  readonly #prepared = new Map<number, PreparedPlan>();
  #preparing: PreparedPlan | null = null;

  constructor(
    statements: StatementGuard,
    options: { readonly alterBytesMax: number | null; readonly mayWrite: boolean },
  ) {
    this.#alterBytesMax = options.alterBytesMax;
    this.#indirect = options.mayWrite ? new IndirectPlans(directPlan) : null;
    this.#statements = statements;
  }

  /** `run` is a whole command, and `text` is its SQL, which the guard has just read. */
  scriptFor(run: Run, text: Uint8Array | null, inTransaction: boolean): Script | null {
    const { rewrites } = this.#statements;
    this.#preparing = null;
    if (run.code === CommandCode.refresh)
      return run.bytes.at(-1) === refreshLogs ? flushScript(['logs']) : null;
    if (text !== null && this.#statements.settings.length > 0)
      return this.#settingScript(run, text, inTransaction);
    const plan = text === null ? this.#executedPlan(run) : this.#planFor(text);
    if (plan === null && run.code === CommandCode.stmtExecute) this.passUnplanned();
    const isPrepare = text !== null && run.code === CommandCode.stmtPrepare;
    const first = isPrepare ? this.#prepare(plan, text) : (plan?.(inTransaction) ?? null);
    if (text === null || rewrites.length === 0) return first;
    return withCommand(first, rewritten(fromLatin1(text), rewrites));
  }

  /** Whether the script of the latest command decides about this refusal. */
  asksServer({ code }: Refusal): boolean {
    const sole = this.#statements.soleStatement;
    return code === 'PROXY_SETTING_REFUSED' && sole !== null && isDoubtful(sole.statement);
  }

  /** The server has prepared the latest command under this number. */
  prepared(id: number): void {
    if (this.#preparing === null) return;
    this.#prepared.set(id, this.#preparing);
    this.#preparing = null;
    const [oldest] = this.#prepared.keys();
    if (this.#prepared.size > preparedMax && oldest !== undefined) this.#prepared.delete(oldest);
  }

  /** The server has dropped all prepared statements of the session. */
  clear(): void {
    this.#prepared.clear();
    this.#indirect?.clear();
  }

  /** A command goes to the server without a script. `parts` are those of its text. */
  passUnplanned(parts: CommandParts | null = null): void {
    this.#indirect?.pass(parts?.statements ?? []);
  }

  #settingScript({ code }: Run, text: Uint8Array, inTransaction: boolean): Script {
    // MySQL cannot prepare SIGNAL, and answers with the error that tells a driver to send text.
    if (code === CommandCode.stmtPrepare) return withCommand(null, "SIGNAL SQLSTATE '42000'");
    const changes = this.#statements.settings.map(({ name, start, end }) => ({
      name,
      expression: fromLatin1(text.subarray(start, end)),
    }));
    return settingScript(changes, inTransaction);
  }

  #executedPlan({ bytes, code, headerBytes }: Run): Plan | null {
    if (this.#prepared.size === 0 || code !== CommandCode.stmtExecute) return null;
    const reader = new ByteReader(bytes, headerBytes + 1);
    const found = reader.left < 4 ? undefined : this.#prepared.get(reader.u32());
    if (found === undefined) return null;
    const plan = isSameReading(found.reading, this.#statements.reading) ? found.plan : null;
    return (inTransaction) => underSettings(found.settings, plan?.(inTransaction) ?? null);
  }

  /** Keeps a plan for the executions of this text. Returns the script for its preparation. */
  #prepare(plan: Plan | null, text: Uint8Array): Script | null {
    const { reading, soleStatement } = this.#statements;
    const mayDiffer =
      this.#indirect !== null &&
      soleStatement !== null &&
      dependsOnSettings(soleStatement.statement, fromLatin1(text));
    if (plan === null && !mayDiffer) return null;
    const preparing: PreparedPlan = { plan, reading, settings: null };
    this.#preparing = preparing;
    return mayDiffer ? keepingSettings(preparing) : null;
  }

  #planFor(text: Uint8Array): Plan | null {
    const plan = this.#limited(this.#workFor(text), text);
    const statement = this.#statements.soleStatement?.statement;
    // Applications create temporary tables all the time, and some treat a warning as an error.
    const conversion = statement?.word(1) === 'table' ? engineConversion(statement) : null;
    if (conversion === null) return plan;
    return function* (inTransaction) {
      const answer = yield* answerOf(plan?.(inTransaction) ?? null);
      return yield* withWarning(answer, conversion.warning, ErrorNumber.warnUsingOtherHandler);
    };
  }

  /** Puts the limit on the size of altered tables in front of a plan. */
  #limited(plan: Plan | null, text: Uint8Array): Plan | null {
    const { alters: statements, rewrites, soleStatement } = this.#statements;
    const bytesMax = this.#alterBytesMax;
    if (bytesMax === null || !needsAlterScript(statements)) return plan;
    const isAlone = soleStatement !== null;
    const command = { sql: fromLatin1(text), statements, rewrites, isAlone, bytesMax };
    return (inTransaction) => alterScript(command, plan?.(inTransaction) ?? null);
  }

  #workFor(text: Uint8Array): Plan | null {
    const { parts, rewrites, soleStatement } = this.#statements;
    const listed = parts?.statements ?? [];
    const verb = soleStatement?.statement.word(0) ?? '';
    if (listed.length === 0 && !directVerbs.has(verb)) return null;
    const command = { sql: fromLatin1(text), rewrites };
    for (const procedure of parts?.procedures ?? []) this.#indirect?.define(procedure, command);
    if (soleStatement !== null)
      return this.#partPlan({ ...soleStatement, start: 0, end: undefined }, command);
    if (!this.#isSentInPieces(command)) {
      this.passUnplanned(parts);
      return null;
    }
    const planned = listed.flatMap((part) => {
      const plan = this.#partPlan(part, command);
      return plan === null ? [] : [{ ...part, plan }];
    });
    return planned.length === 0 ? null : seriesPlan(command, planned);
  }

  /** The client then gets no result before the last, so this is avoided for ordinary commands. */
  #isSentInPieces({ sql }: CommandText): boolean {
    const { parts, statementCount } = this.#statements;
    if (parts === null || parts.hasLoad) return false;
    const statements = parts.statements.map(({ statement }) => statement);
    if (statements.filter(setsUpAccounts).length === statementCount) return true;
    const indirect = this.#indirect;
    if (indirect === null) return false;
    // DROP PREPARE stands in many commands that prepare no DDL.
    const preparesDdl = (statement: Statement): boolean =>
      statement.word(0) === 'prepare' && mentionsDdl(sql.replaceAll(/drop\s+prepare/gi, ''));
    return statements.some(
      (statement) =>
        needsOwnTurn(statement) ||
        indirect.runsPlanned(statement) ||
        preparesDdl(statement) ||
        (this.#statements.hasSetRole && createsRoutine(statement)),
    );
  }

  #partPlan(part: CommandPart, command: CommandText): Plan | null {
    const indirect = this.#indirect;
    if (indirect === null || !isIndirect(part.statement)) return directPlan(part, command);
    return (inTransaction) => indirect.scriptFor(part, command.sql, inTransaction);
  }
}

function directPlan(part: CommandPart, command: CommandText): Plan | null {
  const { statement, spans } = part;
  if (!directVerbs.has(statement.word(0))) return null;
  const change = sentKeyChange(part, command);
  const { dialect } = statement.context;
  if (change !== null) return (inTransaction) => keyScript(change, { inTransaction, dialect });
  const written = writtenTextOf(command.sql, spans);
  if (isDoubtful(statement)) return () => unchangedScript(statement, written);
  const plan = loggingScriptOf(statement, written) ?? denialScriptOf(statement, written);
  if (!createsRoutine(statement)) return plan;
  const nameAt = statement.after(statement.kindAt + 1, 'if', 'not', 'exists');
  const prefix = statement.mark(nameAt + 1) === '.' ? written(nameAt, nameAt + 2) : '';
  const routine = { sql: sentText(command, part.start, part.end), prefix };
  return () => routineScript(routine, plan?.() ?? null);
}

function* keepingSettings(prepared: PreparedPlan): Script {
  prepared.settings = yield* readSettings();
  return null;
}

function isSameReading(one: SessionReading, other: SessionReading): boolean {
  const fields = ['schema', 'characterSet', 'hasEscapes', 'hasAnsiQuotes'] as const;
  return fields.every((field) => one[field] === other[field]);
}

function isDoubtful(statement: Statement): boolean {
  return doubtfulAssignments(statement).length > 0 && ignoredTrustChange(statement) === null;
}
