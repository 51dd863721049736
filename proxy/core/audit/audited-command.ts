import { fromUtf8, latin1 } from '../../../base/bytes.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ReadingVariable } from '../login/session-facts.ts';
import type { ResultEnd } from '../wire/response-tracker.ts';
import type { AuditEnding, AuditEvent, StatementContext } from './audit-event.ts';
import { endingOfError, endsParsing, isDenial, okEnding, syntaxError } from './endings.ts';
import type { ParsedStatement, PreparedTexts } from './prepared-texts.ts';
import { asRead, type ReadStatement, unrecorded, withVariableText } from './read-statement.ts';
import { gtidsAfter, lastGtidOf } from './reported-gtids.ts';
import {
  doubtfulVariables,
  type Reading,
  readingAfterUnanswered,
  type UnknownVariables,
} from './session-reading.ts';

/** The state of a session that its statements read and change. */
export interface AuditedSession {
  context: StatementContext;
  /** The statements from the SQL statement PREPARE, by name. */
  readonly named: PreparedTexts<string>;
  readonly unknown: UnknownVariables;
}

type NamedState = Pick<AuditedSession, 'context' | 'named'>;

export interface CommandFacts {
  readonly statements: readonly ReadStatement[];
  /** The statements end before the command does. */
  readonly isCut: boolean;
  /** The command may have several statements, even if the lexer has found only one. */
  readonly hasSemicolon: boolean;
  readonly recordsAll: boolean;
  readonly reading: Reading;
  /** Only for a prepared statement: the context in which it was prepared. */
  readonly context?: StatementContext;
  /** Whether other values of these variables could split the command into other statements. */
  maySplitOtherwise(variables: readonly ReadingVariable[]): boolean;
  /** Reads a statement again, with its text. Undefined if the command is too long for that. */
  statementAt(position: number): ReadStatement | undefined;
}

/** The end of one result, and the state of the session after it. */
export interface AuditedResult {
  readonly end: ResultEnd;
  readonly packet: Uint8Array;
  /** All that the command has committed so far, if the server has reported that in this result. */
  readonly gtids: string | undefined;
  /** It has the columns with which MySQL answers OPTIMIZE TABLE and the like. */
  readonly isMaintenance: boolean;
  readonly dialect: SqlDialect;
}

const eventsMax = 50_000;

/**
 * Gives each statement of a command its result. The server answers in order, with one result for a
 * statement, and stops at the first error. Only a CALL has result sets before its OK.
 */
export class AuditedCommand {
  lost = 0;
  readonly mayChange: boolean;
  readonly #facts: CommandFacts;
  readonly #session: AuditedSession;
  readonly #events: AuditEvent[] = [];
  #index = 0;
  /** How many of the statements that the one at `#index` stands for have their results. */
  #answered = 0;
  /** How many statements have their results. */
  #position = 0;
  /** How the server reads the next statement. */
  #reading: Reading;
  /** The latest GTIDs that the server has reported. */
  #gtids = '';
  /** The server may have split the rest of the command in another way than the lexer. */
  #isMisread = false;
  /**
   * How many events there were when an unread statement first returned rows. If it was a CALL, more
   * of the results are its own, and each later statement is given the result of an earlier one.
   */
  #mayShiftFrom: number | null = null;
  #hasFailed = false;

  constructor(facts: CommandFacts, session: AuditedSession) {
    this.#facts = facts;
    this.#session = session;
    this.#reading = facts.reading;
    this.mayChange =
      facts.isCut ||
      facts.statements.some((one) => one.isChange || one.isUnread || one.verb === 'execute');
  }

  /** The events of the statements that have their results. */
  get events(): readonly AuditEvent[] {
    return this.#events;
  }

  /** See `AuditedEnd`. */
  get ran(): 'one' | 'several' {
    const { hasSemicolon, isCut, statements } = this.#facts;
    const isOne = this.#position <= 1 && statements.filter(({ verb }) => verb !== '').length <= 1;
    return !isCut && (!hasSemicolon || (isOne && !this.#isMisread)) ? 'one' : 'several';
  }

  /** Returns the ending of the result; null if its statement has more results. */
  take(result: AuditedResult): AuditEnding | null {
    const sent = this.#isMisread ? undefined : this.#facts.statements[this.#index];
    const isSurplus = sent === undefined && !this.#isMisread && !this.#facts.isCut;
    if (isSurplus && this.#mayShiftFrom !== null && result.end !== 'error') return this.#shifted();
    const statement = sent ? asRead(sent, this.#reading) : unreadStatement(result.dialect);
    const run = this.#runBy(statement, this.#session);
    const { verb } = run.statement;
    if (verb === 'call' && result.end === 'rows') return null;
    const isOwn = this.#position > 0 || /^(?:call|signal|execute)$/.test(verb);
    const ending = result.end === 'error' ? endingOfError(result.packet, { isOwn }) : okEnding;
    // The client has not learned what the server did, so the caller ends the whole command.
    if (ending.outcome === 'unknown' || ending.outcome === 'refused') return ending;
    if (run.statement.isUnread && result.end === 'rows') this.#mayShiftFrom ??= this.#events.length;
    this.#add(this.#eventOf(statement, this.#shown(run, ending), ending, result));
    apply(statement, run, ending, { session: this.#session, reading: this.#reading });
    this.#hasFailed = result.end === 'error';
    if (!this.#hasFailed) this.#session.unknown.ran(run.statement);
    this.#advance(statement, result);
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
    let reading = this.#reading;
    let isMisread = this.#isMisread;
    for (const sent of this.#facts.statements.slice(this.#index)) {
      if (isMisread) break;
      const statement = asRead(sent, reading);
      const run = this.#runBy(statement, session);
      const event = this.#eventOf(statement, run, ending, null);
      if (event !== null) events.push(event);
      apply(statement, run, okEnding, { session, reading });
      isMisread = this.#misreadsRest(statement, reading);
      reading = readingAfterUnanswered(reading, { ...run.statement, dialect: sent.dialect });
    }
    if ((isMisread && this.#facts.hasSemicolon) || this.#facts.isCut)
      events.push({ kind: 'change', ...session.context, text: null, isUnread: true, ...ending });
    return events;
  }

  /** There are more results than statements, so the GTIDs have gone to the wrong ones. */
  #shifted(): AuditEnding {
    const shifted = this.#events.splice(this.#mayShiftFrom ?? 0);
    for (const event of shifted) this.#events.push({ ...event, gtid: undefined });
    this.#mayShiftFrom = this.#events.length;
    this.#position += 1;
    return okEnding;
  }

  /** The statement that the server runs for this one, which is another for EXECUTE. */
  #runBy(statement: ReadStatement, { context, named }: NamedState): ParsedStatement {
    if (statement.effect?.kind !== 'execute')
      return { statement, context: this.#facts.context ?? context };
    return (
      named.get(statement.effect.name) ?? { statement: { ...statement, isUnread: true }, context }
    );
  }

  /** A failure can need more text than a success. */
  #shown(run: ParsedStatement, ending: AuditEnding): ParsedStatement {
    const { statement } = run;
    if (ending.outcome === 'ok' || statement.isUnread) return run;
    if (statement.texts !== null)
      return { ...run, statement: withVariableText(statement, this.#reading) };
    if (!isDenial(ending)) return run;
    // An ordinary statement is read again only now that the server has denied it.
    const again = this.#facts.statementAt(this.#position) ?? { ...statement, isPartial: true };
    const { effect } = statement;
    return { ...run, statement: withVariableText({ ...again, effect }, this.#reading) };
  }

  #eventOf(
    sent: ReadStatement,
    { statement, context }: ParsedStatement,
    ending: AuditEnding,
    result: AuditedResult | null,
  ): AuditEvent | null {
    const { isPartial, isUnread, texts } = statement;
    const isChange = statement.isChange || (isUnread && mayBeUnloggedChange(result));
    const isChosen = this.#facts.recordsAll && (texts !== null || isUnread);
    const isWanted = isChange || isChosen || isDenial(ending);
    const mayBeShifted = isChange && this.#mayShiftFrom !== null;
    const doubt = doubtOf(sent, statement, result) ?? (mayBeShifted ? 'text' : undefined);
    if (!isWanted && doubt === undefined) return null;
    return {
      kind: isChange ? 'change' : 'statement',
      ...context,
      text: texts?.[formOf(ending, result)] ?? null,
      isUnread: isUnread || isPartial,
      ...ending,
      gtid: result?.gtids && this.#ownGtids(result.gtids, statement),
      doubt,
      isUnwanted: !isWanted,
    };
  }

  /** Only a procedure commits several transactions. Others are from earlier statements. */
  #ownGtids(gtids: string, { isUnread, verb }: ReadStatement): string {
    return verb === 'call' || isUnread ? gtidsAfter(gtids, this.#gtids) : lastGtidOf(gtids);
  }

  #add(event: AuditEvent | null): void {
    if (event === null) return;
    if (this.#events.length < eventsMax) this.#events.push(event);
    else this.lost += 1;
  }

  #advance(statement: ReadStatement, { dialect, gtids }: AuditedResult): void {
    this.#isMisread ||= this.#misreadsRest(statement, this.#reading);
    this.#reading = { dialect, unknown: this.#session.unknown.names };
    this.#gtids = gtids ?? this.#gtids;
    this.#position += 1;
    this.#answered += 1;
    if (this.#answered < statement.count) return;
    this.#answered = 0;
    this.#index += 1;
  }

  #misreadsRest({ dialect }: ReadStatement, reading: Reading): boolean {
    const { hasSemicolon, maySplitOtherwise } = this.#facts;
    return hasSemicolon && maySplitOtherwise(doubtfulVariables(reading, dialect));
  }
}

function unreadStatement(dialect: SqlDialect): ReadStatement {
  return { ...unrecorded(dialect), isUnread: true };
}

/** Changes the session as the server has. `run` is what it has run for the statement. */
function apply(
  { effect }: ReadStatement,
  { statement: run }: ParsedStatement,
  { outcome }: AuditEnding,
  { session, reading }: { readonly session: NamedState; readonly reading: Reading },
): void {
  const { context, named } = session;
  // A stored procedure can prepare another text under any name.
  if (run.verb === 'call' || run.isUnread) named.clear();
  if (effect?.kind === 'prepare' || effect?.kind === 'deallocate') named.delete(effect.name);
  if (outcome !== 'ok') return;
  if (effect?.kind === 'use')
    session.context = { ...context, schema: fromUtf8(latin1(effect.schema)) };
  if (effect?.kind !== 'prepare' || effect.statement === null) return;
  named.set(effect.name, { statement: asRead(effect.statement, reading), context });
}

/** See `AuditEvent.doubt`. `run` is what the server has run for the statement `sent`. */
function doubtOf(
  sent: ReadStatement,
  run: ReadStatement,
  result: AuditedResult | null,
): AuditEvent['doubt'] {
  if (run.isUnread) return result?.end === 'rows' || run.verb === 'call' ? 'rows' : 'text';
  if (run.verb === 'call') return 'inside';
  if (!run.isChange) return undefined;
  return sent.verb === 'execute' || run.isPartial || run.texts?.mayLackName ? 'text' : undefined;
}

/** Whether a statement that could not be read may be a change that the Raft log does not show. */
function mayBeUnloggedChange(result: AuditedResult | null): boolean {
  if (result === null || result.end === 'error') return true;
  if (result.end === 'rows') return result.isMaintenance;
  // The second byte of an OK is 0 unless rows were affected, and a KILL or a FLUSH affects none.
  return result.packet[1] === 0;
}

function formOf(
  ending: AuditEnding,
  result: AuditedResult | null,
): 'parsed' | 'unparsed' | 'malformed' {
  if (result === null || endsParsing(ending)) return 'unparsed';
  return ending.error === syntaxError ? 'malformed' : 'parsed';
}
