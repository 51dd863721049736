import { fromUtf8, latin1 } from '../../../base/bytes.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ResultEnd } from '../wire/response-tracker.ts';
import type { AuditEnding, AuditEvent, StatementContext } from './audit-event.ts';
import { type ReadStatement, unrecorded } from './command-reader.ts';
import { endingOfError, okEnding, syntaxError } from './endings.ts';
import type { ParsedStatement, PreparedTexts } from './prepared-texts.ts';

/** The state of a session that its statements read and change. */
export interface AuditedSession {
  context: StatementContext;
  /** The statements from the SQL statement PREPARE, by name. */
  readonly named: PreparedTexts<string>;
}

export interface CommandFacts {
  readonly statements: readonly ReadStatement[];
  /** The statements end before the command does. */
  readonly isCut: boolean;
  readonly recordsAll: boolean;
  /** Only for a prepared statement: the context in which it was prepared. */
  readonly context?: StatementContext;
  /** Whether the server could split the command into other statements than the lexer has. */
  isAmbiguous(): boolean;
}

/** The end of one result, and the state of the session after it. */
export interface AuditedResult {
  readonly end: ResultEnd;
  readonly packet: Uint8Array;
  readonly gtid: string | undefined;
  readonly inTransaction: boolean;
  readonly dialect: SqlDialect;
}

const eventsMax = 50_000;

/**
 * Gives each statement of a command its result. The server answers in order, with one result for a
 * statement, and stops at the first error. Only a CALL has result sets before its OK.
 */
export class AuditedCommand {
  lost = 0;
  readonly #facts: CommandFacts;
  readonly #session: AuditedSession;
  readonly #events: AuditEvent[] = [];
  #index = 0;
  /** How many of the statements that the one at `#index` stands for have their results. */
  #answered = 0;
  #isFirst = true;
  /** The server has read the rest of the command in another dialect than the lexer. */
  #isMisread = false;
  #hasFailed = false;

  constructor(facts: CommandFacts, session: AuditedSession) {
    this.#facts = facts;
    this.#session = session;
  }

  get mayChange(): boolean {
    const { isCut, statements } = this.#facts;
    return (
      isCut || statements.some((one) => one.isChange || one.isUnread || one.verb === 'execute')
    );
  }

  /** The events of the statements that have their results. */
  get events(): readonly AuditEvent[] {
    return this.#events;
  }

  /** Returns the ending of the result; null if its statement has more results. */
  take(result: AuditedResult): AuditEnding | null {
    const sent = this.#isMisread ? undefined : this.#facts.statements[this.#index];
    const statement = sent ?? { ...unrecorded(result.dialect), isUnread: true };
    const run = this.#runBy(statement, this.#session);
    const { verb } = run.statement;
    if (verb === 'call' && result.end === 'rows') return null;
    const isOwn = !this.#isFirst || /^(?:call|signal|execute)$/.test(verb);
    const ending = result.end === 'error' ? endingOfError(result.packet, { isOwn }) : okEnding;
    // The client has not learned what the server did, so the caller ends the whole command.
    if (ending.outcome === 'unknown' || ending.outcome === 'refused') return ending;
    this.#add(this.#eventOf(statement, run, ending, result));
    apply(statement, run, ending, this.#session);
    this.#hasFailed = result.end === 'error';
    this.#advance(statement, result.dialect);
    return ending;
  }

  /**
   * The events if the command ends now, and the client gets `ending` in place of further results.
   * Results that it has not got (`arePassed`) may come from a former primary, and prove nothing.
   */
  eventsAfter(ending: AuditEnding, arePassed: boolean): readonly AuditEvent[] {
    const events = this.#events.map((event) =>
      event.outcome === 'ok' && !arePassed ? { ...event, ...ending } : event,
    );
    if (this.#hasFailed) return events;
    const session = { context: this.#session.context, named: this.#session.named.copy() };
    const rest = this.#isMisread ? [] : this.#facts.statements.slice(this.#index);
    for (const statement of rest) {
      const run = this.#runBy(statement, session);
      const event = this.#eventOf(statement, run, ending, null);
      if (event !== null) events.push(event);
      apply(statement, run, okEnding, session);
    }
    if (this.#isMisread || this.#facts.isCut)
      events.push({ kind: 'change', ...session.context, text: null, isUnread: true, ...ending });
    return events;
  }

  /** The statement that the server runs for this one, which is another for EXECUTE. */
  #runBy(statement: ReadStatement, { context, named }: AuditedSession): ParsedStatement {
    if (statement.effect?.kind !== 'execute')
      return { statement, context: this.#facts.context ?? context };
    return (
      named.get(statement.effect.name) ?? { statement: { ...statement, isUnread: true }, context }
    );
  }

  #eventOf(
    sent: ReadStatement,
    { statement, context }: ParsedStatement,
    ending: AuditEnding,
    result: AuditedResult | null,
  ): AuditEvent | null {
    const { isUnread, texts } = statement;
    const gtid = result?.gtid;
    const isChange = statement.isChange || (isUnread && mayHideChange(result));
    const isWanted = isChange || (this.#facts.recordsAll && (texts !== null || isUnread));
    const isInDoubt = gtid !== undefined && (sent !== statement || this.#mayBeMisread(statement));
    if (!isWanted && !isInDoubt) return null;
    return {
      kind: isChange ? 'change' : 'statement',
      ...context,
      text: texts?.[formOf(ending, result)] ?? null,
      isUnread,
      ...ending,
      gtid,
      doubt: isInDoubt ? (isWanted ? 'keep' : 'drop') : undefined,
    };
  }

  #mayBeMisread({ isChange, isUnread, texts }: ReadStatement): boolean {
    if (isUnread || (isChange && texts?.mayLackName === true)) return true;
    return !this.#isFirst && this.#facts.isAmbiguous();
  }

  #add(event: AuditEvent | null): void {
    if (event === null) return;
    if (this.#events.length < eventsMax) this.#events.push(event);
    else this.lost += 1;
  }

  #advance({ count }: ReadStatement, dialect: SqlDialect): void {
    this.#isFirst = false;
    this.#answered += 1;
    if (this.#answered < count) return;
    this.#answered = 0;
    this.#index += 1;
    const next = this.#facts.statements[this.#index]?.dialect;
    this.#isMisread ||=
      next !== undefined && !isSameDialect(next, dialect) && this.#facts.isAmbiguous();
  }
}

/** Changes the session as the server has. `run` is what it has run for the statement. */
function apply(
  { effect }: ReadStatement,
  { statement: run }: ParsedStatement,
  { outcome }: AuditEnding,
  session: AuditedSession,
): void {
  const { context, named } = session;
  // A stored procedure can prepare another text under any name.
  if (run.verb === 'call' || run.isUnread) named.clear();
  if (effect?.kind === 'prepare' || effect?.kind === 'deallocate') named.delete(effect.name);
  if (outcome !== 'ok') return;
  if (effect?.kind === 'use')
    session.context = { ...context, schema: fromUtf8(latin1(effect.schema)) };
  if (effect?.kind === 'prepare' && effect.statement !== null)
    named.set(effect.name, { statement: effect.statement, context });
}

/** Whether a statement that could not be read must be recorded, because the log cannot tell. */
function mayHideChange(result: AuditedResult | null): boolean {
  if (result === null || result.end === 'error') return true;
  // DDL has no result set, and ends the transaction.
  return result.gtid === undefined && result.end === 'ok' && !result.inTransaction;
}

function formOf(
  { error }: AuditEnding,
  result: AuditedResult | null,
): 'parsed' | 'unparsed' | 'malformed' {
  if (result === null) return 'unparsed';
  return error === syntaxError ? 'malformed' : 'parsed';
}

function isSameDialect(one: SqlDialect, other: SqlDialect): boolean {
  const fields = ['characterSet', 'hasEscapes', 'hasAnsiQuotes'] as const;
  return fields.every((field) => one[field] === other[field]);
}
