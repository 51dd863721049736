import {
  type SqlDialect,
  type SqlToken,
  tokenBytesMax,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ReadingVariable } from '../login/session-facts.ts';
import { ValueRules } from './value-rules.ts';

/** Stands for text that is left out. It is ASCII, so it is the same in each character set. */
export const ellipsis = '...';

/** A longer token is not a valid name. */
const tokenLengthMax = 400;

/** A place from which on the server may have read a statement in another way than the lexer. */
export interface ReadingDoubt {
  /** The reading is right if this variable has the value that was assumed. */
  readonly variable: ReadingVariable;
  /** What can be recorded otherwise. */
  readonly text: string;
}

const quotes: Readonly<Record<SqlToken['kind'], string>> = {
  word: '',
  mark: '',
  name: '`',
  text: "'",
  either: '"',
};

/** Writes a statement again from its tokens, with `?` for each value and without comments. */
export class RedactedText {
  /** The number of characters so far. */
  length = 0;
  /** A value in double quotes was left out. It is a name if the session has ANSI_QUOTES unseen. */
  mayLackName = false;
  readonly rules: ValueRules;
  /** In the order of the text, and at most one for each variable. */
  readonly doubts: ReadingDoubt[] = [];
  readonly #dialect: SqlDialect;
  readonly #parts: string[] = [];
  /** The latest mark; empty after any other token. */
  #mark = '';
  /** Where the latest token has ended; null before the first. */
  #end: number | null = null;
  /** How many parts there were at the first word that announces a password. */
  #credentialsAt: number | null = null;
  #rowAt = 0;
  /** The latest group in brackets, and the number of parts after it. */
  #row = { text: '', end: 0, isRepeated: false };

  constructor(dialect: SqlDialect) {
    this.#dialect = dialect;
    this.rules = new ValueRules(dialect);
  }

  /** One character for each byte. */
  get text(): string {
    return this.#parts.join('');
  }

  /**
   * The text for a statement that the server has not parsed. A password in it may lack its quotes,
   * or contain one, and then looks like names.
   */
  get cautiousText(): string {
    if (this.#credentialsAt === null) return this.text;
    return `${this.#parts.slice(0, this.#credentialsAt).join('')} ${ellipsis}`;
  }

  add({ kind, text }: SqlToken, start: number, end: number, written: string): void {
    const token = { kind, text, written, isJoined: start <= (this.#end ?? start) };
    const followsValue = kind === 'word' && token.isJoined && this.#endsWithValue(1);
    const gap = token.isJoined && !followsValue ? '' : ' ';
    if (kind !== 'mark') this.#findDoubts(token);
    const isValue = this.rules.take(token);
    if (!isValue) this.#push(gap + quoted(token, written.slice(0, tokenLengthMax), this.#dialect));
    else if (!followsValue) this.#addValue(gap);
    this.mayLackName ||= isValue && kind === 'either' && this.#credentialsAt === null;
    this.#mark = kind === 'mark' ? text : '';
    if (this.#mark === '(' || this.#mark === ')') this.#bracket(this.#mark);
    if (this.rules.hasCredentials) this.#credentialsAt ??= this.#parts.length;
    this.#end = end;
  }

  #findDoubts({ kind, text }: SqlToken): void {
    const isLong = text.length >= tokenBytesMax;
    const mayEscapeQuote = kind === 'text' && (isLong || /\\(?:'|$)/.test(text));
    if (kind === 'either' || mayEscapeQuote) this.#doubt('sql_mode');
    if (isLong || /[\x80-\xff]/.test(text)) this.#doubt('character_set_client');
  }

  #doubt(variable: ReadingDoubt['variable']): void {
    if (this.doubts.some((doubt) => doubt.variable === variable)) return;
    const certain = this.#parts.slice(0, this.#credentialsAt ?? undefined).join('');
    this.doubts.push({ variable, text: `${certain} ${ellipsis}`.trimStart() });
  }

  /** Whether the part that is `back` places from the end stands for values. */
  #endsWithValue(back: number): boolean {
    const part = this.#parts.at(-back) ?? '';
    return part === '?' || part === ' ?' || part === ` ${ellipsis}`;
  }

  /** A decimal fraction becomes one `?`, and a list of values becomes `?, ...`. */
  #addValue(gap: string): void {
    const last = this.#mark;
    const continues = (last === '.' || last === ',') && this.#endsWithValue(2);
    if (!continues) this.#push(`${gap}?`);
    else if (last === '.' || this.#parts.at(-2) === ` ${ellipsis}`)
      this.#cutTo(this.#parts.length - 1);
    else this.#push(` ${ellipsis}`);
  }

  /** The rows of an INSERT become `(?, ...), ...`. */
  #bracket(mark: '(' | ')'): void {
    const { depth } = this.rules;
    if (mark === '(' && depth === 1) this.#rowAt = this.#parts.length - 1;
    if (mark === '(' || depth !== 0) return;
    const text = this.#parts.slice(this.#rowAt).join('').trimStart();
    const { end, isRepeated } = this.#row;
    const repeats = text === this.#row.text && this.#rowAt === end + 1 && this.#parts[end] === ',';
    if (repeats) this.#cutTo(end);
    if (repeats && !isRepeated) this.#push(`, ${ellipsis}`);
    this.#row = { text, end: this.#parts.length, isRepeated: repeats };
  }

  #push(part: string): void {
    this.#parts.push(part);
    this.length += part.length;
  }

  #cutTo(count: number): void {
    while (this.#parts.length > count) this.length -= this.#parts.pop()?.length ?? 0;
  }
}

/** Doubles the quotes inside again, unless they could be escaped or be parts of characters. */
function quoted({ kind }: SqlToken, written: string, dialect: SqlDialect): string {
  const quote = quotes[kind];
  if (quote === '') return written;
  const isName = kind === 'name' || (kind === 'either' && dialect.hasAnsiQuotes);
  const hasEscape = !isName && dialect.hasEscapes && written.includes('\\');
  const isPlain = !dialect.characterSet?.isDoubleByte && !hasEscape;
  return quote + (isPlain ? written.replaceAll(quote, quote + quote) : written) + quote;
}
