import { latin1 } from '../../../base/bytes.ts';
import {
  type SqlDialect,
  SqlLexer,
  type SqlToken,
  tokenBytesMax,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { unquoted } from '../../../mysql-bridge/formats/sql/string-escapes.ts';
import { isOrdinaryVerb, isVerb } from '../../../mysql-bridge/formats/sql/verbs.ts';
import { assignmentsOf } from '../guard/assignments.ts';
import { ProgramReader, programBodyOf } from '../guard/program-reader.ts';
import { characterSetsOf, isClusterWide, readingChanges } from '../guard/setting-rules.ts';
import { Statement } from '../guard/statement.ts';
import {
  asRead,
  type ReadStatement,
  type SessionChange,
  type StatementTexts,
  sizeOf,
  unrecorded,
} from './read-statement.ts';
import { ellipsis, RedactedText } from './redacted-text.ts';
import { type Reading, readingAfterUnanswered, watchedVariables } from './session-reading.ts';
import { isChange } from './statement-class.ts';

/** The most that is kept of one command, after its values and comments have been removed. */
const keptLengthMax = 4 * 1024 * 1024;
const tokensMax = 4096;
/** Each cluster-wide setting fits into one SET of this many tokens. */
const settingTokensMax = 512;
const verbsWithEffects = /^(?:call|deallocate|execute|prepare|use)$/;

/** Splits a command into statements as it streams through, and keeps what is safe to record. */
export class CommandReader {
  readonly statements: ReadStatement[] = [];
  /** The rest of the command was too long to keep. */
  isCut = false;
  readonly #keepsAll: boolean;
  readonly #lexer = new SqlLexer((token, start, end, written) => {
    if (this.#lexer.hasLongTag && !this.isCut) this.#cut();
    if (!this.isCut) this.#take(token, start, end, written);
  });
  #keptLength = 0;
  /** The first tokens since the latest semicolon. */
  #tokens: SqlToken[] = [];
  #secondName = '';
  #text: RedactedText | null = null;
  /** The first part of the statement, which has more than one if it defines a stored program. */
  #head: Statement | null = null;
  #program: ProgramReader | null = null;

  /** Without `keepsAll`, only changes get a text. */
  constructor(dialect: SqlDialect, { keepsAll }: { readonly keepsAll: boolean }) {
    this.#lexer.dialect = dialect;
    this.#keepsAll = keepsAll;
  }

  push(bytes: Uint8Array): void {
    if (!this.isCut) this.#lexer.push(bytes);
  }

  end(): void {
    this.#lexer.end();
    const endsWithStatement = this.#text !== null;
    this.#endPart();
    this.#endStatement();
    // MySQL answers a comment after the last semicolon with an OK of its own.
    if (!endsWithStatement && !this.isCut) this.#add(unrecorded(this.#lexer.dialect));
  }

  #take(token: SqlToken, start: number, end: number, written: string): void {
    const isSemicolon = token.kind === 'mark' && token.text === ';';
    if (isSemicolon) this.#endPart();
    if (isSemicolon && (this.#program?.isComplete ?? true)) {
      this.#lexer.endStatement();
      this.#endStatement();
      return;
    }
    this.#text ??= new RedactedText(this.#lexer.dialect);
    this.#text.add(token, start, end, written);
    if (this.#keptLength + this.#text.length > keptLengthMax) this.#cut();
    else if (!isSemicolon) this.#keep(token, written);
  }

  #keep(token: SqlToken, written: string): void {
    const count = this.#tokens.length;
    // Only a SELECT can begin with a bracket.
    if (count >= tokensMax || (count === 0 && token.text === '(')) return;
    this.#tokens.push(token);
    if (count === 1) this.#secondName = written;
    if (token.kind === 'mark' && token.text === '=') this.#beginValue();
    if (this.#keepsAll || this.#program !== null) return;
    const [first] = this.#tokens;
    const verb = first?.kind === 'word' ? first.text : '';
    if (isOrdinaryVerb(verb) && !verbsWithEffects.test(verb)) this.#lexer.isSkipping = true;
  }

  #beginValue(): void {
    const rules = this.#text?.rules;
    const isSet = this.#head === null && this.#tokens[0]?.text === 'set';
    if (!isSet || rules?.depth !== 0 || this.#tokens.length > settingTokensMax) return;
    const assignment = assignmentsOf(this.#part()).at(-1);
    if (assignment?.valueAt.first === this.#tokens.length)
      rules.isInSetting = isClusterWide(assignment);
  }

  #cut(): void {
    this.isCut = true;
    this.#endPart();
    this.#endStatement();
  }

  #part(): Statement {
    return new Statement(this.#tokens, {
      access: 'read-write',
      schema: '',
      dialect: this.#lexer.dialect,
      reservedUsers: [],
      isLoadingDump: false,
      variables: new Map(),
    });
  }

  #endPart(): void {
    if (this.#tokens.length === 0) return;
    const part = this.#part();
    const bodyAt = this.#head === null ? programBodyOf(part) : 0;
    this.#head ??= part;
    this.#tokens = [];
    if (bodyAt === null) return;
    this.#program ??= new ProgramReader();
    this.#program.read(part, bodyAt);
  }

  #endStatement(): void {
    const head = this.#head;
    const text = this.#text;
    this.#head = null;
    this.#text = null;
    this.#program = null;
    this.#lexer.isSkipping = false;
    if (head === null || text === null) return;
    this.#add(this.#statementOf(head, text));
    const changes = head.word(0) === 'set' ? readingChanges(head) : {};
    if (Object.keys(changes).length > 0)
      this.#lexer.dialect = { ...this.#lexer.dialect, ...changes };
  }

  #statementOf(head: Statement, text: RedactedText): ReadStatement {
    const verb = head.word(0);
    const changes = isChange(head, head.tokens.length < tokensMax);
    const isUnread = this.isCut || runsText(head);
    const effect = this.#effectOf(head);
    const isKept = this.#keepsAll || changes || isUnread || verb === 'execute' || verb === 'call';
    const texts = isKept ? textsOf(head, text, effect, this.isCut) : null;
    const { dialect } = this.#lexer;
    const flags = { isChange: changes, isUnread, isPartial: this.isCut };
    return { verb, ...flags, texts, effect, assigns: assignedBy(head), dialect, count: 1 };
  }

  #add(statement: ReadStatement): void {
    const previous = this.statements.at(-1);
    if (isBare(previous) && isBare(statement) && previous.dialect === statement.dialect) {
      previous.count += 1;
      return;
    }
    this.statements.push(statement);
    this.#keptLength += sizeOf(statement);
  }

  #effectOf(head: Statement): SessionChange | null {
    const verb = head.word(0);
    const name = head.name(1);
    if (verb === 'use') return { kind: 'use', schema: this.#secondName };
    if (verb === 'execute') return { kind: 'execute', name };
    if (head.word(1) === 'prepare' && (verb === 'deallocate' || verb === 'drop'))
      return { kind: 'deallocate', name: head.name(2) };
    if (verb !== 'prepare') return null;
    const variable = head.mark(3) === '@' && /^[\w$]+$/.test(head.name(4)) ? head.name(4) : null;
    const { dialect } = this.#lexer;
    const text = head.tokens.length === 4 ? literalOf(head.tokens[3], dialect) : null;
    // Each level of nested texts doubles the quotes, so the recursion is shallow.
    const statement = text === null ? null : soleStatement(latin1(text), dialect);
    return { kind: 'prepare', name, statement, variable };
  }
}

/** Reads a whole command that the server has not answered, with the texts of all statements. */
export function readStatements(text: Uint8Array, reading: Reading): readonly ReadStatement[] {
  return checkedStatements(uncheckedStatements(text, reading.dialect), reading);
}

/** Applies `asRead` to statements that the server has not answered, up to the first that is cut. */
export function checkedStatements(
  statements: readonly ReadStatement[],
  start: Reading,
): readonly ReadStatement[] {
  const checked: ReadStatement[] = [];
  let reading = start;
  for (const statement of statements) {
    const read = asRead(statement, reading);
    checked.push(read);
    if (read.isPartial) break;
    reading = readingAfterUnanswered(reading, statement);
  }
  return checked;
}

function uncheckedStatements(text: Uint8Array, dialect: SqlDialect): readonly ReadStatement[] {
  const reader = new CommandReader(dialect, { keepsAll: true });
  reader.push(text);
  reader.end();
  return reader.statements.filter(({ texts }) => texts !== null);
}

/** Null unless the text is one statement. The caller must apply `asRead`. */
export function soleStatement(text: Uint8Array, dialect: SqlDialect): ReadStatement | null {
  const [first = null, second] = uncheckedStatements(text, dialect);
  return second === undefined ? first : null;
}

function isBare(statement: ReadStatement | undefined): statement is ReadStatement {
  return statement?.texts === null && statement.effect === null && statement.assigns.length === 0;
}

function assignedBy(head: Statement): readonly string[] {
  if (head.word(0) !== 'set') return [];
  const names = assignmentsOf(head).flatMap(({ globalScope, name }) => (globalScope ? [] : name));
  if (characterSetsOf(head).length > 0) names.push('character_set_client');
  return watchedVariables.filter((name) => names.includes(name));
}

/** MySQL comes with a procedure that executes a text. */
function runsText(head: Statement): boolean {
  return head.word(0) === 'call' && head.table(1).table === 'execute_prepared_stmt';
}

function textsOf(
  head: Statement,
  text: RedactedText,
  effect: SessionChange | null,
  isCut: boolean,
): StatementTexts {
  const verb = head.word(0);
  const malformed = isVerb(verb) ? `${verb.toUpperCase()} ${ellipsis}` : ellipsis;
  const { doubts, mayLackName, text: parsed } = text;
  const inner = effect?.kind === 'prepare' && !isCut ? effect.statement?.texts : null;
  if (inner) {
    const prepare = parsed.slice(0, -1);
    const cut = prepare + ellipsis;
    const variables = inner.doubts.map(({ variable }) => variable);
    // The SQL mode decides what the escapes in the string mean.
    if (head.name(3).includes('\\')) variables.push('sql_mode');
    const all = [...doubts, ...variables.map((variable) => ({ variable, text: cut }))];
    return {
      parsed: prepare + inner.parsed,
      unparsed: prepare + inner.unparsed,
      malformed,
      doubts: all,
    };
  }
  const whole = isCut ? `${parsed} ${ellipsis}` : parsed;
  if (isVerb(verb))
    return { parsed: whole, unparsed: text.cautiousText, malformed, doubts, mayLackName };
  const wordless = doubts.map((doubt) => ({ ...doubt, text: malformed }));
  return { parsed: whole, unparsed: malformed, malformed, doubts: wordless };
}

/** The exact value of a string; null for any other token, or if its value is in doubt. */
function literalOf(token: SqlToken | undefined, dialect: SqlDialect): string | null {
  if (token?.kind !== 'text' && token?.kind !== 'either') return null;
  const { text } = token;
  // The server converts the value to the character set of the connection.
  const hasSecondBytes = dialect.characterSet?.isDoubleByte && /[\x80-\xff]/.test(text);
  return hasSecondBytes || text.length >= tokenBytesMax ? null : unquoted(token, dialect);
}
