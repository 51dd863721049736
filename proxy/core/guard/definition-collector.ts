import { latin1 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import {
  hidesCascadeError,
  ownCascadesSince,
} from '../../../mysql-bridge/formats/sql/hiding-writes.ts';
import { localeFormat } from '../../../mysql-bridge/formats/sql/session-dependence.ts';
import {
  type SqlDialect,
  SqlLexer,
  type SqlToken,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { unquoted } from '../../../mysql-bridge/formats/sql/string-escapes.ts';
import { ProgramReader, programBodyOf } from './program-reader.ts';
import { type Refusal, refuse } from './refusal.ts';
import { type GuardContext, Statement } from './statement.ts';

const verbs: ReadonlySet<string> = new Set(['alter', 'create', 'drop', 'prepare', 'rename', 'use']);
const writeVerbs: ReadonlySet<string> = new Set(['delete', 'replace', 'with']);
/** A REPLACE has named its table before any of these. */
const replaceEnds = /^(?:\(|partition|select|set|table|values|with)$/;
/** The statements that can follow common table expressions. */
const afterWith = /^(?:delete|select|table|update|values)$/;
const reviewedKinds = /^(?:database|function|index|procedure|schema|tables?|trigger|view)$/;
/** Only the rows of a CREATE TABLE … SELECT, or one statement of a program, can have more. */
const partTokensMax = 32 * 1024;
const commandBytesMax = 8 * 1024 * 1024;
const sqlState = /^\w{5}$/;

const tooLongRefusal: Refusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'a command with more than 8 MiB of definitions',
  reason: 'the node checks that MySQL can replicate what they define',
  instead: 'send them in several commands',
});

/**
 * Collects the definitions in a command while it streams through, so that the node can review them
 * together with the server's catalog. Each becomes a text in MySQL's default dialect, without
 * comments and values, and with one character for each byte. Before MySQL 9.6, it also collects
 * each REPLACE and joined DELETE, up to the end of its list of tables.
 */
export class DefinitionCollector {
  readonly #context: () => GuardContext;
  #statements: string[] = [];
  /** The writes since the latest other statement. A command can repeat one many times. */
  readonly #writes = new Set<string>();
  #bytes = 0;
  #definesAnything = false;
  #state: 'between' | 'reading' | 'ignoring' = 'between';
  /** The tokens since the latest semicolon. */
  #part: SqlToken[] = [];
  #text = '';
  /** The number of open brackets. */
  #depth = 0;
  #head: Statement | null = null;
  #program: ProgramReader | null = null;

  constructor(context: () => GuardContext) {
    this.#context = context;
  }

  /** The lexer must not skip the next token. */
  get isReading(): boolean {
    return this.#state === 'reading' && this.#part.length < partTokensMax;
  }

  /** The definitions of a whole command, also if it only drops objects. */
  static of(text: Uint8Array, dialect: SqlDialect): readonly string[] {
    const context = { access: 'read-write', schema: '', isLoadingDump: false } as const;
    const collector = new DefinitionCollector(() => {
      return { ...context, dialect, reservedUsers: [], variables: new Map() };
    });
    collector.#read(text);
    return collector.#statements;
  }

  /** Empty if the command defines nothing, and only drops whole objects. */
  get statements(): readonly string[] {
    return this.#definesAnything ? this.#statements : [];
  }

  get refusal(): Refusal | null {
    return this.#bytes > commandBytesMax ? tooLongRefusal : null;
  }

  clear(): void {
    this.#statements = [];
    this.#writes.clear();
    this.#bytes = 0;
    this.#definesAnything = false;
    this.#forgetStatement();
  }

  /** `written` is the token's text in its original case. */
  take(token: SqlToken, written: string): void {
    if (token.kind === 'mark' && token.text === ';') {
      this.#endPart({ isLast: false });
      return;
    }
    if (this.#state === 'between') this.#state = this.#isWanted(token) ? 'reading' : 'ignoring';
    if (!this.isReading || this.refusal !== null) return;
    if (this.#endsWriteHead(token)) {
      this.end();
      this.#state = token.text === 'delete' ? 'reading' : 'ignoring';
      if (!this.isReading) return;
    }
    if (token.kind === 'mark')
      this.#depth += Number(token.text === '(') - Number(token.text === ')');
    const text = `${this.#spelled(token, written)} `;
    this.#part.push(token);
    this.#text += text;
    this.#bytes += text.length;
  }

  /** The command has no more tokens. */
  end(): void {
    this.#endPart({ isLast: true });
  }

  #isWanted({ text }: SqlToken): boolean {
    if (!writeVerbs.has(text)) return verbs.has(text);
    return this.#context().dialect.serverVersion < ownCascadesSince;
  }

  /** Only the tables of a write matter. A WITH clause ends as if it were a statement of its own. */
  #endsWriteHead({ kind, text }: SqlToken): boolean {
    const part = this.#part;
    const isKeyword = (kind === 'word' || kind === 'mark') && part.at(-1)?.text !== '.';
    if (this.#head !== null || this.#depth > 0 || !isKeyword) return false;
    if (part[0]?.text === 'replace') return replaceEnds.test(text);
    if (part[0]?.text === 'with') return afterWith.test(text);
    return part[0]?.text === 'delete' && text === 'where';
  }

  #endPart({ isLast }: { readonly isLast: boolean }): void {
    if (this.#state !== 'reading') {
      this.#state = 'between';
      return;
    }
    const part = new Statement(this.#part, this.#context());
    const bodyAt = this.#head === null ? programBodyOf(part) : 0;
    this.#head ??= part;
    this.#part = [];
    if (bodyAt !== null) {
      this.#program ??= new ProgramReader();
      this.#program.read(part, bodyAt);
    }
    if (this.#program?.isComplete === false && !isLast) this.#text += '; ';
    else this.#endStatement(this.#head);
  }

  #endStatement(head: Statement): void {
    const text = this.#text;
    const verb = head.word(0);
    this.#forgetStatement();
    if (verb === 'prepare') this.#readPrepared(head.tokens.slice(3));
    else if (writeVerbs.has(verb)) this.#endWrite(head, text);
    else if (verb === 'use' || (reviewedKinds.test(head.kind) && head.word(1) !== 'temporary')) {
      this.#writes.clear();
      this.#statements.push(text);
      // The index may be the only key of its table.
      this.#definesAnything ||= verb === 'drop' ? head.kind === 'index' : verb !== 'use';
    }
  }

  #endWrite(head: Statement, text: string): void {
    const words = head.tokens.map((_, at) => head.word(at));
    if (this.#writes.has(text) || !hidesCascadeError(words)) {
      this.#bytes -= text.length;
      return;
    }
    this.#writes.add(text);
    this.#statements.push(text);
    this.#definesAnything = true;
  }

  /** Reads the text of `PREPARE name FROM 'text'`. */
  #readPrepared([text]: readonly SqlToken[]): void {
    if (text?.kind === 'text' || text?.kind === 'either')
      this.#read(latin1(unquoted(text, this.#context().dialect)));
  }

  #read(text: Uint8Array): void {
    const lexer = new SqlLexer((token, _start, _end, written) => {
      this.take(token, written);
      lexer.isSkipping = this.#state === 'ignoring';
    });
    lexer.dialect = this.#context().dialect;
    lexer.push(text);
    lexer.end();
    this.end();
  }

  #forgetStatement(): void {
    this.#state = 'between';
    this.#part = [];
    this.#text = '';
    this.#depth = 0;
    this.#head = null;
    this.#program = null;
  }

  #spelled({ kind }: SqlToken, written: string): string {
    if (kind === 'word' || kind === 'mark') return written;
    if (kind === 'name' || (kind === 'either' && this.#context().dialect.hasAnsiQuotes))
      return quoteName(written);
    if (localeFormat.test(written)) return "'%M'";
    return sqlState.test(written) ? `'${written}'` : "''";
  }
}
