import { ByteReader, fromLatin1 } from '../../../base/bytes.ts';
import { CommandCode } from '../../../mysql-bridge/protocol/constants.ts';
import type { Script } from '../own-statements.ts';
import type { Run } from '../wire/wire-cutter.ts';
import { keyScript, type SentKeyChange } from './key-script.ts';
import { loggingScriptOf } from './logging-script.ts';
import { settingScript } from './setting-script.ts';
import type {
  PlacedRewrite,
  SessionReading,
  StatementGuard,
  TokenSpan,
} from './statement-guard.ts';

/** Drivers execute DDL right after they prepare it, so only the newest statements are kept. */
const preparedMax = 64;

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
  readonly #prepared = new Map<number, PreparedPlan>();
  #preparing: PreparedPlan | null = null;

  constructor(statements: StatementGuard) {
    this.#statements = statements;
  }

  /** `run` is a whole command, and `text` is its SQL, which the guard has just read. */
  scriptFor(run: Run, text: Uint8Array | null, inTransaction: boolean): Script | null {
    const { reading: dialect, rewrites } = this.#statements;
    this.#preparing = null;
    if (text !== null && this.#statements.settings.length > 0)
      return this.#settingScript(run, text, inTransaction);
    const plan = text === null ? this.#executedPlan(run) : this.#planFor(text);
    if (plan !== null && run.code === CommandCode.stmtPrepare)
      this.#preparing = { plan, reading: dialect };
    const first = plan === null || this.#preparing !== null ? null : plan(inTransaction);
    if (text === null || rewrites.length === 0) return first;
    return thenSend(first, rewritten(fromLatin1(text), rewrites));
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
    if (code === CommandCode.stmtPrepare) return thenSend(null, "SIGNAL SQLSTATE '42000'");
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
    const { reading: dialect, soleDefinition } = this.#statements;
    const change = this.#changeIn(text);
    if (change !== null) return (inTransaction) => keyScript(change, { inTransaction, dialect });
    if (soleDefinition === null) return null;
    const { statement, spans } = soleDefinition;
    // Comments between the tokens are left out, because a part of one would not be valid SQL.
    const written = ({ start, end }: TokenSpan, at: number, all: readonly TokenSpan[]): string =>
      ((all[at - 1]?.end ?? start) < start ? ' ' : '') + fromLatin1(text.subarray(start, end));
    return loggingScriptOf(statement, (from, to) => spans.slice(from, to).map(written).join(''));
  }

  #changeIn(text: Uint8Array): SentKeyChange | null {
    const { keyChange, rewrites, statementCount } = this.#statements;
    if (keyChange === null) return null;
    const { change, name, isFirst } = keyChange;
    const written = fromLatin1(text);
    const nameEnd = name.at(-1)?.end ?? 0;
    const before = rewrites.filter(({ end }) => end <= nameEnd);
    const place = statementCount === 1 ? 'alone' : 'first';
    return {
      ...change,
      table: name.map(({ start, end }) => written.slice(start, end)).join('.'),
      sql: rewritten(written, rewrites),
      changesAt: rewritten(written.slice(0, nameEnd), before).length,
      place: isFirst ? place : 'later',
    };
  }
}

function isSameReading(one: SessionReading, other: SessionReading): boolean {
  const fields = ['schema', 'characterSet', 'hasEscapes', 'hasAnsiQuotes'] as const;
  return fields.every((field) => one[field] === other[field]);
}

function* thenSend(first: Script | null, sql: string): Script {
  return (first && (yield* first)) ?? sql;
}

function rewritten(sql: string, rewrites: readonly PlacedRewrite[]): string {
  return rewrites.reduceRight(
    (text, { start, end, write }) =>
      text.slice(0, start) + write(text.slice(start, end)) + text.slice(end),
    sql,
  );
}
