import { ByteReader, fromLatin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/formats/protocol/constants.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Script } from '../own-statements.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { alterScript, needsAlterScript } from './alter-script.ts';
import { denialScriptOf } from './denial-scripts.ts';
import { engineConversion } from './engine-rewrites.ts';
import { flushScript } from './flush-script.ts';
import { keyScript, type SentKeyChange } from './key-script.ts';
import { loggingScriptOf } from './logging-script.ts';
import type { Refusal } from './refusal.ts';
import { answerOf, withCommand, withWarning } from './script-steps.ts';
import { seriesScript } from './series-script.ts';
import { ignoredTrustChange } from './setting-rules.ts';
import { settingScript } from './setting-script.ts';
import type { Statement } from './statement.ts';
import type { SessionReading, StatementGuard } from './statement-guard.ts';
import { rewritten, writtenTextOf } from './text-edits.ts';
import { doubtfulAssignments, unchangedScript } from './unchanged-script.ts';

/** Drivers execute DDL right after they prepare it, so only the newest statements are kept. */
const preparedMax = 64;
/** The argument of COM_REFRESH with which the mysqldump of MySQL 8.0 flushes the logs. */
const refreshLogs = 2;

/** Starts the script for one execution of a statement. */
type Plan = (inTransaction: boolean) => Script;

/** A prepared statement keeps the schema, character set and mode that it was prepared under. */
interface PreparedPlan {
  readonly plan: Plan;
  readonly reading: SessionReading;
}

/** Turns what the statement guard found in a command into the script that the session runs. */
export class CommandPlans {
  readonly #statements: StatementGuard;
  readonly #alterBytesMax: number | null;
  readonly #prepared = new Map<number, PreparedPlan>();
  #preparing: PreparedPlan | null = null;

  constructor(statements: StatementGuard, alterBytesMax: number | null) {
    this.#alterBytesMax = alterBytesMax;
    this.#statements = statements;
  }

  /** `run` is a whole command, and `text` is its SQL, which the guard has just read. */
  scriptFor(run: Run, text: Uint8Array | null, inTransaction: boolean): Script | null {
    const { reading: dialect, rewrites } = this.#statements;
    this.#preparing = null;
    if (run.code === CommandCode.refresh)
      return run.bytes.at(-1) === refreshLogs ? flushScript(['logs']) : null;
    if (text !== null && this.#statements.settings.length > 0)
      return this.#settingScript(run, text, inTransaction);
    const plan = text === null ? this.#executedPlan(run) : this.#planFor(text);
    if (plan !== null && run.code === CommandCode.stmtPrepare)
      this.#preparing = { plan, reading: dialect };
    const first = plan === null || this.#preparing !== null ? null : plan(inTransaction);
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
    return found !== undefined && isSameReading(found.reading, this.#statements.reading)
      ? found.plan
      : null;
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
    const { reading: dialect, soleStatement } = this.#statements;
    const change = this.#changeIn(text);
    if (change !== null) return (inTransaction) => keyScript(change, { inTransaction, dialect });
    if (soleStatement === null) return this.#seriesPlan(text);
    const { statement, spans } = soleStatement;
    if (!/^(?:alter|create|flush|grant|revoke|set)$/.test(statement.word(0))) return null;
    const written = writtenTextOf(fromLatin1(text), spans);
    if (isDoubtful(statement)) return () => unchangedScript(statement, written);
    return loggingScriptOf(statement, written) ?? denialScriptOf(statement, written);
  }

  #seriesPlan(text: Uint8Array): Plan | null {
    const { rewrites, series } = this.#statements;
    if (series.length === 0) return null;
    const sql = fromLatin1(text);
    const parts = series.map(({ statement, spans, end = sql.length }, index) => {
      const start = (series[index - 1]?.end ?? -1) + 1;
      const own = rewrites.filter((one) => start <= one.start && one.end <= end);
      return {
        sql: rewritten(sql.slice(0, end), own).slice(start),
        script: denialScriptOf(statement, writtenTextOf(sql, spans)),
      };
    });
    if (parts.every(({ script }) => script === null)) return null;
    return () => seriesScript(parts.map((part) => withCommand(part.script?.() ?? null, part.sql)));
  }

  #changeIn(text: Uint8Array): SentKeyChange | null {
    const { keyChange, rewrites, statementCount } = this.#statements;
    if (keyChange === null) return null;
    const { change, spans, isFirst } = keyChange;
    const written = fromLatin1(text);
    const nameOf = (at: number): string => writtenTextOf(written, spans)(at, at + 1);
    const nameEnd = spans[change.nameAt.at(-1) ?? 0]?.end ?? 0;
    const before = rewrites.filter(({ end }) => end <= nameEnd);
    const position = statementCount === 1 ? 'alone' : 'first';
    return {
      ...change,
      table: change.nameAt.map(nameOf).join('.'),
      numberedColumn: change.numberedAt === null ? null : nameOf(change.numberedAt),
      droppedColumns: change.droppedAt.map(nameOf),
      sql: rewritten(written, rewrites),
      changesAt: rewritten(written.slice(0, nameEnd), before).length,
      position: isFirst ? position : 'later',
    };
  }
}

function isSameReading(one: SessionReading, other: SessionReading): boolean {
  const fields = ['schema', 'characterSet', 'hasEscapes', 'hasAnsiQuotes'] as const;
  return fields.every((field) => one[field] === other[field]);
}

function isDoubtful(statement: Statement): boolean {
  return doubtfulAssignments(statement).length > 0 && ignoredTrustChange(statement) === null;
}
