import { latin1 } from '../../../base/bytes.ts';
import {
  type SqlDialect,
  SqlLexer,
  type SqlToken,
  tokenBytesMax,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { ProgramReader, programBodyOf } from '../guard/program-reader.ts';
import { readingChanges } from '../guard/setting-rules.ts';
import { Statement } from '../guard/statement.ts';
import { ellipsis, RedactedText } from './redacted-text.ts';
import { isChange, isOrdinaryVerb, isVerb } from './statement-class.ts';

/** The forms of a statement that are safe to record. Each has one character for each byte. */
export interface StatementTexts {
  readonly parsed: string;
  /** See `RedactedText.cautiousText`. */
  readonly unparsed: string;
  /** After a syntax error any word may be part of a secret, so this has only the verb. */
  readonly malformed: string;
  /** See `RedactedText`. */
  readonly mayLackName?: boolean;
}

/** What a statement means for the records of later statements. */
type SessionChange =
  | { readonly kind: 'use'; readonly schema: string }
  | { readonly kind: 'execute' | 'deallocate'; readonly name: string }
  | {
      readonly kind: 'prepare';
      readonly name: string;
      /** Null as long as the text is not known. */
      statement: ReadStatement | null;
      /** The user variable that has the text, if any. */
      readonly variable: string | null;
    };

export interface ReadStatement {
  /** The first keyword; empty if there is none. */
  readonly verb: string;
  readonly isChange: boolean;
  /** Null for a statement that is not recorded. */
  readonly texts: StatementTexts | null;
  /** The server runs something that `texts` does not show. */
  readonly isUnread: boolean;
  readonly effect: SessionChange | null;
  /** The dialect that the statement was assumed to have. */
  readonly dialect: SqlDialect;
  /** How many statements in a row this one stands for. It is 1 if there is a text or an effect. */
  count: number;
}

/** The most that is kept of one command, after its values and comments have been removed. */
const keptLengthMax = 4 * 1024 * 1024;
/** What a statement takes besides its text. */
const statementLength = 100;
const tokensMax = 4096;
const verbsWithEffects = /^(?:call|deallocate|execute|prepare|use)$/;

/** Splits a command into statements as it streams through, and keeps what is safe to record. */
export class CommandReader {
  readonly statements: ReadStatement[] = [];
  /** The rest of the command was too long to keep. */
  isCut = false;
  readonly #keepsAll: boolean;
  readonly #lexer = new SqlLexer((token, start, end, written) => {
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
    if (this.#keepsAll || this.#program !== null) return;
    const [first] = this.#tokens;
    const verb = first?.kind === 'word' ? first.text : '';
    if (isOrdinaryVerb(verb) && !verbsWithEffects.test(verb)) this.#lexer.isSkipping = true;
  }

  #cut(): void {
    this.isCut = true;
    this.#endPart();
    this.#endStatement();
  }

  #endPart(): void {
    if (this.#tokens.length === 0) return;
    const { dialect } = this.#lexer;
    const part = new Statement(this.#tokens, {
      access: 'read-write',
      schema: '',
      dialect,
      reservedUsers: [],
      isLoadingDump: false,
      variables: new Map(),
    });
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
    const isKept = this.#keepsAll || changes || isUnread || verb === 'execute';
    const texts = isKept ? textsOf(verb, text, effect, this.isCut) : null;
    const { dialect } = this.#lexer;
    return { verb, isChange: changes, texts, isUnread, effect, dialect, count: 1 };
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
    const statement = text === null ? null : readStatement(latin1(text), dialect);
    return { kind: 'prepare', name, statement, variable };
  }
}

/** A statement that is known to be no change. */
export function unrecorded(dialect: SqlDialect): ReadStatement {
  return {
    verb: '',
    isChange: false,
    texts: null,
    isUnread: false,
    effect: null,
    dialect,
    count: 1,
  };
}

/** Reads a whole command, and keeps the texts of all its statements. */
export function readStatements(text: Uint8Array, dialect: SqlDialect): readonly ReadStatement[] {
  const reader = new CommandReader(dialect, { keepsAll: true });
  reader.push(text);
  reader.end();
  return reader.statements.filter(({ texts }) => texts !== null);
}

/** Null unless the text is one statement. */
export function readStatement(text: Uint8Array, dialect: SqlDialect): ReadStatement | null {
  const [first = null, second] = readStatements(text, dialect);
  return second === undefined ? first : null;
}

/** About how many bytes of memory a statement takes. */
export function sizeOf({ effect, texts }: ReadStatement): number {
  const inner = effect?.kind === 'prepare' && effect.statement ? sizeOf(effect.statement) : 0;
  return statementLength + (texts?.parsed.length ?? 0) + inner;
}

function isBare(statement: ReadStatement | undefined): statement is ReadStatement {
  return statement?.texts === null && statement.effect === null && statement.verb !== 'call';
}

/** MySQL comes with a procedure that executes a text. */
function runsText(head: Statement): boolean {
  return head.word(0) === 'call' && head.table(1).table === 'execute_prepared_stmt';
}

function textsOf(
  verb: string,
  text: RedactedText,
  effect: SessionChange | null,
  isCut: boolean,
): StatementTexts {
  const malformed = isVerb(verb) ? `${verb.toUpperCase()} ${ellipsis}` : ellipsis;
  const [parsed, unparsed] = [text.text, text.cautiousText];
  if (isCut) return { parsed: `${parsed} ${ellipsis}`, unparsed, malformed };
  const inner = effect?.kind === 'prepare' ? effect.statement?.texts : null;
  const { mayLackName } = text;
  if (!inner)
    return { parsed, unparsed: isVerb(verb) ? unparsed : malformed, malformed, mayLackName };
  const prepare = parsed.slice(0, -1);
  return { parsed: prepare + inner.parsed, unparsed: prepare + inner.unparsed, malformed };
}

const escapes: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  n: '\n',
  r: '\r',
  t: '\t',
  Z: '\x1a',
  _: '\\_',
  '%': '\\%',
};

/** The exact value of a string; null if the token is none, or its value is in doubt. */
function literalOf(token: SqlToken | undefined, dialect: SqlDialect): string | null {
  if (token?.kind !== 'text' && token?.kind !== 'either') return null;
  const { kind, text } = token;
  const hasSecondBytes = dialect.characterSet !== null && /[\x80-\xff]/.test(text);
  if (hasSecondBytes || text.length >= tokenBytesMax) return null;
  // The lexer has already made one quote of each doubled one.
  if (!dialect.hasEscapes) return kind === 'text' || !dialect.hasAnsiQuotes ? text : null;
  return text.replaceAll(/\\([\s\S])/g, (_, escaped: string) => escapes[escaped] ?? escaped);
}
