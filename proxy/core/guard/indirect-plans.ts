import { latin1 } from '../../../base/bytes.ts';
import { ownCascadesSince } from '../../../mysql-bridge/formats/sql/hiding-writes.ts';
import type { Script } from '../own-statements.ts';
import { DefinitionCollector } from './definition-collector.ts';
import { prepareNumbering } from './key-script.ts';
import { dependsOnSettings, readSettings, underSettings } from './prepared-settings.ts';
import { preparedBy, sourceOf } from './prepared-text.ts';
import { answerOf, refusedAnswer, type ScriptSteps } from './script-steps.ts';
import {
  type CommandPart,
  type CommandText,
  type SentKeyChange,
  sentKeyChange,
} from './sent-statement.ts';
import type { Plan } from './series-script.ts';
import type { Statement } from './statement.ts';
import { statementRefusal } from './statement-rules.ts';
import { type PlacedStatement, type WrittenText, writtenTextOf } from './text-edits.ts';

// A migration often runs its DDL by PREPARE and EXECUTE, or from a procedure that it has just
// created. The session remembers such DDL until it runs, so that it gets its script too.

/** A procedure that a command defines, with the statements in it that number rows. */
export interface DefinedProcedure {
  readonly head: PlacedStatement;
  readonly numberings: PlacedStatement[];
}

/** Returns the plan of a statement that is not PREPARE, EXECUTE or CALL. */
type DirectPlan = (part: CommandPart, command: CommandText) => Plan | null;

/** A prepared statement keeps the schema, character set and mode that it was prepared under. */
interface PreparedDdl {
  /** A plan is used once, because the same DDL seldom succeeds twice. */
  readonly plan: Plan | null;
  readonly reading: string;
  /** See `readSettings`. Null if they do not matter. */
  readonly settings: string | null;
}

const rememberedMax = 16;
const ddlPattern = '(alter|create|drop|rename|truncate|grant|revoke)[ \t\r\n]';
const writePattern = '(delete|replace)[ \t\r\n]';

/** Whether a statement can run, replace or drop a prepared statement. A CALL can do all three. */
export function isIndirect(statement: Statement): boolean {
  const verb = statement.word(0);
  if (verb === 'drop') return statement.word(1) === 'prepare';
  return verb === 'prepare' || verb === 'execute' || verb === 'deallocate' || verb === 'call';
}

/** Whether this text may contain DDL, also inside a string. */
export function mentionsDdl(sql: string): boolean {
  return new RegExp(ddlPattern, 'i').test(sql);
}

export class IndirectPlans {
  readonly #direct: DirectPlan;
  /** By name. */
  readonly #prepared = new Map<string, PreparedDdl>();
  readonly #procedures = new Map<string, readonly SentKeyChange[]>();

  constructor(direct: DirectPlan) {
    this.#direct = direct;
  }

  clear(): void {
    this.#prepared.clear();
    this.#procedures.clear();
  }

  /**
   * These statements run without a script. A procedure among them may replace any prepared
   * statement, so no plan is safe. The settings are kept, because they can only cause a refusal.
   */
  pass(parts: readonly CommandPart[]): void {
    for (const { statement } of parts)
      if (isIndirect(statement) && !/^(?:call|execute)$/.test(statement.word(0)))
        this.#prepared.delete(preparedName(statement));
    for (const [name, ddl] of this.#prepared)
      if (ddl.settings === null) this.#prepared.delete(name);
      else this.#prepared.set(name, { ...ddl, plan: null });
  }

  define({ head, numberings }: DefinedProcedure, command: CommandText): void {
    const nameAt = head.statement.after(head.statement.kindAt + 1, 'if', 'not', 'exists');
    const hasSchema = head.statement.afterName(nameAt) > nameAt + 1;
    const schema = hasSchema ? [writtenTextOf(command.sql, head.spans)(nameAt, nameAt + 1)] : [];
    const changes = numberings
      .flatMap((placed) => sentKeyChange({ ...placed, start: 0, end: 0 }, command) ?? [])
      .map((one) => (one.names.length > 1 ? one : { ...one, names: [...schema, ...one.names] }));
    const name = procedureName(head.statement, nameAt);
    if (changes.length === 0) this.#procedures.delete(name);
    else remember(this.#procedures, name, changes);
  }

  /** Whether this statement runs DDL that has a plan. */
  runsPlanned(statement: Statement): boolean {
    if (statement.word(0) === 'execute') return this.#prepared.has(preparedName(statement));
    return statement.word(0) === 'call' && this.#procedures.has(procedureName(statement, 1));
  }

  /** The script for a statement for which `isIndirect` is true, once its turn has come. */
  scriptFor({ statement, spans }: CommandPart, sql: string, inTransaction: boolean): Script | null {
    const verb = statement.word(0);
    if (verb === 'call') return this.#call(statement, inTransaction);
    const name = preparedName(statement);
    const ddl = this.#prepared.get(name);
    this.#prepared.delete(name);
    if (verb === 'execute' && ddl !== undefined) {
      if (ddl.settings !== null) this.#prepared.set(name, { ...ddl, plan: null });
      const plan = ddl.reading === readingOf(statement) ? ddl.plan : null;
      return underSettings(ddl.settings, plan?.(inTransaction) ?? null);
    }
    if (verb !== 'prepare') return null;
    const isVariable = statement.mark(3) === '@';
    const mayBeDdl = isVariable || mentionsDdl(statement.name(3));
    return mayBeDdl ? this.#prepare(statement, writtenTextOf(sql, spans)) : null;
  }

  #call(statement: Statement, inTransaction: boolean): Script | null {
    this.pass([]);
    if (this.#procedures.size === 0) return null;
    const name = procedureName(statement, 1);
    const changes = this.#procedures.get(name);
    // A sort would commit the transaction, which the procedure may not do.
    if (changes === undefined || inTransaction) return null;
    return this.#beforeCall(name, changes, statement);
  }

  *#beforeCall(name: string, changes: readonly SentKeyChange[], { context }: Statement): Script {
    for (const change of changes) {
      const failure = yield* prepareNumbering(change, context.dialect);
      if (failure !== null) return failure;
    }
    this.#procedures.delete(name);
    return null;
  }

  *#prepare(prepare: Statement, written: WrittenText): Script {
    const isVariable = prepare.mark(3) === '@';
    if (isVariable && !(yield* mayNeedCheck(prepare, written))) return null;
    const text = yield* preparedBy(prepare, written);
    // The guard and the node have seen a literal already.
    if (isVariable) {
      const refusal = statementRefusal(text.statement);
      if (refusal !== null) return refusedAnswer(refusal);
      const statements = DefinitionCollector.of(latin1(text.sql), prepare.context.dialect);
      const verdict = statements.length === 0 ? null : yield { statements };
      if (verdict !== null && verdict.error !== null) return verdict;
    }
    const part = { ...text, start: 0, end: undefined };
    const isDefinition = /^(?:alter|create)$/.test(text.statement.word(0));
    const plan = isDefinition ? this.#direct(part, { ...text, rewrites: [] }) : null;
    const settings = dependsOnSettings(text.statement, text.sql) ? yield* readSettings() : null;
    if (plan === null && settings === null) return null;
    const answer = yield* answerOf(null);
    const ddl = { plan, settings, reading: readingOf(prepare) };
    if (answer.error === null) remember(this.#prepared, preparedName(prepare), ddl);
    return answer;
  }
}

/** A SELECT would change `FOUND_ROWS()`. This sum is out of range if the variable matches. */
function* mayNeedCheck(prepare: Statement, written: WrittenText): ScriptSteps<boolean> {
  const checksWrites = prepare.context.dialect.serverVersion < ownCascadesSince;
  const pattern = checksWrites ? `${ddlPattern}|${writePattern}` : ddlPattern;
  const variable = sourceOf(prepare, written);
  const head = `LOWER(CONVERT(LEFT(${variable}, 1000) USING latin1))`;
  return (yield `DO ~0 + (${head} REGEXP _latin1'${pattern}')`).error !== null;
}

function preparedName(statement: Statement): string {
  return statement.name(statement.word(1) === 'prepare' ? 2 : 1).toLowerCase();
}

function readingOf({ context: { schema, clientSet, dialect } }: Statement): string {
  return JSON.stringify([schema, clientSet, dialect.hasEscapes, dialect.hasAnsiQuotes]);
}

/** A procedure without a schema is found only while the session stays in its own. */
function procedureName(statement: Statement, at: number): string {
  const { schema, table } = statement.table(at);
  return JSON.stringify([statement.context.schema, schema, table]);
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  const [oldest = ''] = map.set(key, value).keys();
  if (map.size > rememberedMax) map.delete(oldest);
}
