import { byteClassesOf, twinOf } from '../../../mysql-bridge/formats/sql/byte-classes.ts';
import { readDdlHead } from '../../../mysql-bridge/formats/sql/ddl-head.ts';
import { createsRoutine } from '../../../mysql-bridge/formats/sql/routine-creator.ts';
import { SqlLexer, type SqlToken, tokensOf } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { isVerb } from '../../../mysql-bridge/formats/sql/verbs.ts';
import { concernsAlters } from './alter-script.ts';
import { CommandParts } from './command-parts.ts';
import { DefinitionCollector } from './definition-collector.ts';
import { ambiguousRefusal, type OtherReader, OtherReadings } from './other-readings.ts';
import { ProgramReader, programBodyOf } from './program-reader.ts';
import { type Refusal, refuse } from './refusal.ts';
import { ReplayedSessions } from './replayed-sessions.ts';
import { rewritesOf } from './rewrites.ts';
import { streamedRoutineRefusal } from './routine-script.ts';
import { SessionDialect, type SessionReading } from './session-dialect.ts';
import { clusterAssignments, dumpEdge, hintRefusal, type ReadingChange } from './setting-rules.ts';
import { type GuardContext, Statement, type TrackedVariable } from './statement.ts';
import { hasRules, statementRefusal } from './statement-rules.ts';
import {
  type PlacedRewrite,
  type PlacedStatement,
  placed,
  refusalWithout,
  type TokenSpan,
} from './text-edits.ts';

/** The number of tokens kept of a statement. The rules need only the start of a statement. */
const tokensMax = 4096;
/** The ENGINE option comes after the columns, of which there may be a thousand. */
const createTokensMax = 32 * 1024;
/** The rows of an INSERT begin at these tokens, and are not read. */
const rowWords: ReadonlySet<string> = new Set(['(', 'values', 'value', 'select', 'set']);
const loggedVerbs =
  /^(?:alter|analyze|create|drop|flush|grant|optimize|rename|repair|revoke|truncate)$/;
const noDoubts: ReadingChange = {};
const semicolon = 0x3b;
const plus = 0x2b;

export type GuardOptions = Pick<
  GuardContext,
  'access' | 'ordinaryUser' | 'reservedUsers' | 'serverSettings'
> & {
  /** Whether `alters` is collected. */
  readonly collectsAlters?: boolean;
};

const unclosedRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'a semicolon inside a versioned comment',
  reason: 'MySQL would log this statement with an open comment, which no replica can read',
  instead: 'close the comment before the semicolon',
});

/** Where a guard that checks another reading of a command is in that command. */
interface ForkPlace {
  readonly others: OtherReadings;
  /** The offset of the first byte that it reads. */
  readonly start: number;
  /** In the session's own reading, no statement begins where the current one does. */
  isHidden: boolean;
}

/** The position of a cluster-wide setting's value in its command. */
export type PlacedSetting = TokenSpan & { readonly name: string };

/**
 * Checks the statements of one session by their tokens, as they stream through. This includes
 * multi-statement commands, executable comments, prepared texts and stored programs. Dynamic SQL
 * that is built on the server cannot be seen here; the node detects its effects afterwards.
 */
export class StatementGuard {
  /** The session may have other roles than at its login. */
  hasSetRole = false;
  readonly #options: GuardOptions;
  readonly #definitions = new DefinitionCollector(() => this.#context());
  readonly #lexer = new SqlLexer(
    (token, start, end, written) => {
      this.#definitions.take(token, written);
      this.#take(token, { start, end });
      this.#skipIfUnneeded();
    },
    (hint) => {
      this.#refusal ??= hintRefusal(hint, this.#options);
    },
  );
  #tokens: SqlToken[] = [];
  #spans: TokenSpan[] = [];
  /** The rules need no more of the current statement. */
  #isChecked = false;
  #refusal: Refusal | null = null;
  /** How many statements the current command has begun. */
  #statements = 0;
  #isWhole = false;
  #latest: PlacedStatement | null = null;
  /** Null until the command has a statement that the guard has read. */
  #parts: CommandParts | null = null;
  #alters: PlacedStatement[] = [];
  #rewrites: PlacedRewrite[] = [];
  #settings: PlacedSetting[] = [];
  /** The refusal of a `SET GLOBAL` that passes only if no other statement follows it. */
  #unlessAlone: Refusal | null = null;
  /** Reads the stored program that the current statement defines. */
  #program: ProgramReader | null = null;
  #isLoadingDump = false;
  readonly #replayed = new ReplayedSessions();
  readonly #sessionVariables = new Map<string, TrackedVariable>();
  /** A stored program sets its variables only when it runs, so it gets a map of its own. */
  #variables = this.#sessionVariables;
  readonly #dialect = new SessionDialect();
  readonly #others: OtherReadings;
  /** Null for the session's own guard. */
  readonly #place: ForkPlace | null;
  /** What the current statement sets to values that only the server knows. */
  #doubts = noDoubts;

  constructor(options: GuardOptions, place: ForkPlace | null = null) {
    this.#options = options;
    this.#place = place;
    this.#others = place?.others ?? new OtherReadings();
  }

  get reading(): SessionReading {
    return this.#dialect.known;
  }

  /** Null unless the current command is one statement, all of which was read. */
  get soleStatement(): PlacedStatement | null {
    return this.#isWhole && this.#statements === 1 ? this.#latest : null;
  }

  /** The statements of the current command that may get a script; null if it has none. */
  get parts(): CommandParts | null {
    return this.#parts;
  }

  /** The statements of the current command that `alter-script.ts` must see. */
  get alters(): readonly PlacedStatement[] {
    return this.#alters;
  }

  /** The replacements for the current command, in the order of its text. */
  get rewrites(): readonly PlacedRewrite[] {
    return this.#rewrites;
  }

  /** Empty unless the current command is a `SET GLOBAL`, which must never reach the server. */
  get settings(): readonly PlacedSetting[] {
    return this.#settings;
  }

  get statementCount(): number {
    return this.#statements;
  }

  /** Returns the definitions of the current command, once. See `DefinitionCollector`. */
  takeDefinitions(): readonly string[] {
    const { statements } = this.#definitions;
    if (statements.length > 0) this.#definitions.clear();
    return statements;
  }

  /** A login or COM_INIT_DB chooses the schema, if the server agrees. */
  chooseSchema(name: string): void {
    this.#dialect.expect({ schema: name.toLowerCase() });
  }

  /** The server has reported a change, which outweighs what the text suggested. */
  learn(change: Partial<SessionReading>): void {
    this.#dialect.learn(change);
  }

  /** The variables of the session are gone. `collation` names its character set from now on. */
  restart(collation: number): void {
    this.#isLoadingDump = false;
    this.#replayed.clear();
    this.#sessionVariables.clear();
    this.#dialect.mayBeUntracked = false;
    const doubts = { isModeUnknown: false, isSetUnknown: false };
    this.learn({ characterSet: byteClassesOf(collation), hasAnsiQuotes: false, ...doubts });
  }

  /** The latest command has been answered. `isWithoutEffect`: it failed, or was only prepared. */
  answered(isWithoutEffect: boolean): void {
    this.#dialect.answered(isWithoutEffect, { isSeries: this.#statements > 1 });
    this.#statements = 0;
  }

  /** A refusal becomes a warning while a mysqldump file is loaded, statement by statement. */
  mayLeaveOut(refusal: Refusal): boolean {
    return refusal.isSkippedInDumps && this.#isLoadingDump && this.#statements === 1;
  }

  /** Takes the first bytes of a text: all of it, or enough to know what it begins with. */
  begin(
    text: Uint8Array,
    options: { readonly isWhole: boolean; readonly hasEscapes: boolean },
  ): Refusal | null {
    this.#reset(options.hasEscapes);
    this.#isWhole = options.isWhole;
    if (options.isWhole && isPlainSelect(text)) return null;
    this.#others.begin(text, options.isWhole);
    this.#fork(0, this.reading);
    this.#lexer.push(text);
    // An incomplete statement is checked by its beginning, and its rest passes unchecked.
    if (!options.isWhole && this.#program === null) this.#checkEarly();
    this.#skipIfUnneeded();
    return this.#verdict({ isLast: options.isWhole });
  }

  /** Takes more of the same text. */
  goOn(text: Uint8Array, options: { readonly isLast: boolean }): Refusal | null {
    this.#others.begin(text, options.isLast);
    this.#lexer.push(text);
    return this.#verdict(options);
  }

  #verdict({ isLast }: { readonly isLast: boolean }): Refusal | null {
    if (isLast) {
      this.#lexer.end();
      this.#definitions.end();
      this.#endStatement();
    }
    this.#refusal ??= this.#definitions.refusal;
    if (this.#statements > 1) this.#refusal ??= this.#unlessAlone;
    if (this.#lexer.hasLongTag) this.#refusal ??= ambiguousRefusal;
    this.#refusal ??= this.#others.end();
    // Nothing of a refused command is executed, not even a USE in front.
    if (this.#refusal !== null) this.#dialect.expected = this.reading;
    return this.#refusal;
  }

  /** Has the rest of the command checked in each dialect that these doubts allow. */
  #fork(start: number, doubts: ReadingChange): void {
    if (!doubts.isModeUnknown && !doubts.isSetUnknown && !twinOf(doubts.characterSet)) return;
    const statements = this.#statements;
    const isHidden = this.#place?.isHidden === true;
    this.#others.fork(start, this.#dialect.expected, doubts, (reading): OtherReader => {
      const guard = new StatementGuard(this.#options, { others: this.#others, start, isHidden });
      guard.learn(reading);
      guard.#lexer.dialect = reading;
      guard.#statements = statements;
      guard.#isWhole = this.#isWhole;
      for (const [name, value] of this.#sessionVariables) guard.#variables.set(name, value);
      return { read: (bytes, isLast) => guard.#readFork(bytes, isLast) };
    });
  }

  #readFork(bytes: Uint8Array, isLast: boolean): ReturnType<OtherReader['read']> {
    const lexer = this.#lexer;
    lexer.push(bytes);
    if (isLast && !lexer.isStopped && !lexer.isInQuotes) {
      lexer.end();
      this.#endStatement();
    }
    if (this.#refusal !== null || lexer.hasLongTag) return 'objects';
    return lexer.isStopped || lexer.hasStrayBackslash ? 'is-over' : 'goes-on';
  }

  /** A semicolon has ended a statement that is not part of a stored program. */
  #afterSemicolon(end: number, mayBeLogged: boolean): void {
    if (this.#lexer.endStatement() && mayBeLogged) this.#refusal ??= unclosedRefusal;
    const { expected } = this.#dialect;
    const [place, others, doubts] = [this.#place, this.#others, this.#doubts];
    const start = (place?.start ?? 0) + end + 1;
    this.#lexer.dialect = expected;
    this.#doubts = noDoubts;
    if (place !== null) {
      place.isHidden = !others.isOwnStart(start);
      this.#lexer.isStopped ||= !others.arrive(start, expected);
    }
    this.#fork(start, doubts);
    if (place === null && others.hasAny) others.ownStart(start, expected);
  }

  #reset(hasEscapes: boolean): void {
    if (this.reading.hasEscapes !== hasEscapes) this.learn({ hasEscapes });
    this.#dialect.known = this.#dialect.expected;
    this.#lexer.reset();
    this.#lexer.dialect = this.reading;
    this.#others.clear();
    this.#doubts = noDoubts;
    this.#definitions.clear();
    this.#isChecked = false;
    this.#tokens = [];
    this.#spans = [];
    this.#refusal = null;
    this.#statements = 0;
    this.#latest = null;
    this.#parts = null;
    this.#alters = [];
    this.#rewrites = [];
    this.#settings = [];
    this.#unlessAlone = null;
    this.#endProgram();
  }

  #take(token: SqlToken, span: TokenSpan): void {
    if (token.kind === 'mark' && token.text === ';') {
      this.#endStatement(span.start);
      return;
    }
    if (this.#isChecked) return;
    // Only a SELECT can begin with a bracket.
    if (this.#tokens.length === 0 && token.text === '(') return;
    if (this.#tokens.length === 0 && this.#program === null) this.#beginStatement(token);
    this.#tokens.push(token);
    this.#spans.push(span);
    if (this.#isFull()) this.#checkEarly();
    const [first] = this.#tokens;
    if (first === undefined || this.#program !== null) return;
    const isInsert = first.text === 'insert' || first.text === 'replace';
    if (first.kind !== 'word' || !isSeen(first.text)) this.#isChecked = true;
    else if (isInsert && token.kind !== 'name' && rowWords.has(token.text)) this.#checkEarly();
  }

  #beginStatement(first: SqlToken): void {
    this.#statements += 1;
    // The server runs nothing after a syntax error, so another reading ends there.
    if (this.#place !== null && !isVerb(first.text)) this.#lexer.isStopped = true;
  }

  #skipIfUnneeded(): void {
    this.#lexer.isSkipping = this.#isChecked && !this.#definitions.isReading;
  }

  #isFull(): boolean {
    return (
      this.#tokens.length >= (this.#tokens[0]?.text === 'create' ? createTokensMax : tokensMax)
    );
  }

  #checkEarly(): void {
    if (!this.#isChecked) this.#check();
    this.#latest = null;
    // Between two statements there is nothing to skip.
    this.#isChecked = this.#tokens.length > 0;
  }

  #endStatement(end?: number): void {
    // A statement that was checked by its beginning is not checked again.
    if (!this.#isChecked) this.#check();
    const isRead = this.#program === null && this.#latest?.spans === this.#spans;
    const mayBeLogged = isRead && loggedVerbs.test(this.#tokens[0]?.text ?? '');
    this.#isChecked = false;
    this.#tokens = [];
    this.#spans = [];
    if (this.#refusal === null && this.#program?.isComplete === true) this.#endProgram();
    if (this.#program === null && (isRead || end !== undefined || this.#parts !== null))
      this.#ownParts().endStatement(isRead ? this.#latest : null, end);
    if (this.#program === null && end !== undefined) this.#afterSemicolon(end, mayBeLogged);
  }

  #ownParts(): CommandParts {
    this.#parts ??= new CommandParts();
    return this.#parts;
  }

  #endProgram(): void {
    this.#program = null;
    this.#variables = this.#sessionVariables;
  }

  /** Parses a text in this session's dialect, without checking it. */
  parse(sql: string): Statement {
    return new Statement(tokensOf(sql, this.reading), this.#context());
  }

  #statement(from = 0): Statement {
    return new Statement(from === 0 ? this.#tokens : this.#tokens.slice(from), this.#context());
  }

  #context(): GuardContext {
    const { access, ordinaryUser, reservedUsers, serverSettings } = this.#options;
    return {
      access,
      ordinaryUser,
      reservedUsers,
      serverSettings,
      schema: this.#dialect.expected.schema,
      dialect: this.#dialect.expected,
      clientSet: this.#dialect.expected.clientSet,
      isLoadingDump: this.#isLoadingDump,
      variables: this.#variables,
    };
  }

  #check(): void {
    if (this.#refusal !== null || this.#tokens.length === 0) return;
    if (this.#place !== null && this.#lexer.hasStrayBackslash) return;
    if (this.#program === null) this.#checkStatement(this.#statement());
    else this.#checkProgramPart(this.#program, 0);
  }

  #checkStatement(statement: Statement): void {
    // A definition that only another reading has would get neither its script nor its review.
    if (this.#place?.isHidden && isDefinition(statement)) this.#refusal = ambiguousRefusal;
    if (this.#refusal !== null || this.#recordSettings(statement)) return;
    const bodyAt = programBodyOf(statement);
    if (bodyAt !== null) this.#program = new ProgramReader();
    this.#latest = { statement, spans: this.#spans };
    const refusal = statementRefusal(statement);
    // A refused statement is rewritten too, because its script may still let it pass.
    const unrewritten = this.#rewrite(statement, 0);
    const lacksScript = this.hasSetRole && !this.#isWhole && createsRoutine(statement);
    this.#refusal = refusal ?? unrewritten ?? (lacksScript ? streamedRoutineRefusal : null);
    this.#refusal ??= this.#replayed.take(statement);
    if (this.#refusal !== null) return;
    if (this.#program === null) this.#record(statement);
    else {
      this.#variables = new Map();
      this.#ownParts().beginProgram(this.#latest);
      this.#checkProgramPart(this.#program, bodyAt ?? 0);
    }
  }

  /** Whether the statement changes cluster-wide settings, and a script can take its place. */
  #recordSettings(statement: Statement): boolean {
    if (!this.#isWhole || this.#statements > 1 || this.#isFull()) return false;
    this.#settings = clusterAssignments(statement).map(({ name, valueAt }) => ({
      name,
      start: this.#spans[valueAt.first]?.start ?? 0,
      end: this.#spans[valueAt.last]?.end ?? 0,
    }));
    if (this.#settings.length === 0) return false;
    this.#unlessAlone = statementRefusal(statement);
    return true;
  }

  #checkProgramPart(program: ProgramReader, from: number): void {
    const at = program.read(this.#statement(), from);
    const statement = this.#statement(at);
    const refusal = statementRefusal(statement) ?? this.#rewrite(statement, at);
    this.#ownParts().takeProgramPart({ statement, spans: this.#spans.slice(at) });
    // A program of a dump is never left out, because an application may rely on it.
    if (refusal !== null) this.#refusal = { ...refusal, isSkippedInDumps: false };
  }

  /** A streamed command cannot be rewritten. `from` is the index of the statement's first token. */
  #rewrite(statement: Statement, from: number): Refusal | null {
    const rewrites = rewritesOf(statement);
    if (!this.#isWhole || rewrites.length === 0) return refusalWithout(rewrites);
    this.#rewrites.push(...placed(rewrites, this.#spans.slice(from)));
    return null;
  }

  /** Remembers what a statement that passes means for the statements after it. */
  #record(statement: Statement): void {
    if (statement.word(0) === 'use') this.chooseSchema(statement.name(1));
    this.#doubts = this.#dialect.take(statement);
    this.hasSetRole ||= statement.word(0) === 'set' && statement.word(1) === 'role';
    const edge = dumpEdge(statement);
    if (edge !== null) this.#isLoadingDump = edge === 'begins';
    if (this.#options.collectsAlters === true && this.#isWhole && concernsAlters(statement))
      this.#alters.push({ statement, spans: this.#spans });
  }
}

function isDefinition(statement: Statement): boolean {
  const head = readDdlHead((at) => statement.word(at) || statement.mark(at));
  return head !== null && /^(?:create|alter)$/.test(statement.word(0));
}

function isSeen(firstWord: string): boolean {
  return /^(?:use|execute|deallocate)$/.test(firstWord) || hasRules(firstWord);
}

/** The commonest statement is recognized without the lexer: one SELECT without a hint. */
function isPlainSelect(text: Uint8Array): boolean {
  const word = 'select';
  for (let at = 0; at < word.length; at += 1) {
    if (((text[at] ?? 0) | 0x20) !== word.charCodeAt(at)) return false;
  }
  const end = text.indexOf(semicolon);
  return (end === -1 || end === text.length - 1) && !text.includes(plus);
}
