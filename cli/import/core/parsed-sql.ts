import {
  type SqlDialect,
  SqlLexer,
  type SqlToken,
} from '../../../mysql-bridge/formats/sql/sql-lexer.ts';

/** The session settings that decide how the bytes of a statement are read. */
export interface InputDialect extends SqlDialect {
  /** The value of `character_set_client`, in lower case. */
  readonly encoding: string;
}

/** The tokens with indexes from `from` up to, but not including, `to`. */
export interface TokenRange {
  readonly from: number;
  readonly to: number;
}

interface PlacedToken extends SqlToken {
  readonly start: number;
  readonly end: number;
}

/** Only statements that begin with these words are ever rewritten, so only they are read whole. */
const readWhole: ReadonlySet<string> = new Set(['alter', 'create', 'drop', 'rename', 'set']);
/** Other statements are read up to one of these words, where their data begins. */
const dataWords: ReadonlySet<string> = new Set(['values', 'select', 'where', 'binlog']);
const sliceBytes = 128;
const headTokensMax = 10_000;

/** WHATWG labels of MySQL's character sets. Names in any other character set are read as UTF-8. */
const encodingLabels: ReadonlyMap<string, string> = new Map([
  ['big5', 'big5'],
  ['cp1250', 'windows-1250'],
  ['cp1251', 'windows-1251'],
  ['cp1256', 'windows-1256'],
  ['cp1257', 'windows-1257'],
  ['cp866', 'ibm866'],
  ['cp932', 'shift_jis'],
  ['eucjpms', 'euc-jp'],
  ['euckr', 'euc-kr'],
  ['gb18030', 'gb18030'],
  ['gb2312', 'gbk'],
  ['gbk', 'gbk'],
  ['greek', 'iso-8859-7'],
  ['hebrew', 'iso-8859-8'],
  ['koi8r', 'koi8-r'],
  ['koi8u', 'koi8-u'],
  ['latin1', 'windows-1252'],
  ['latin2', 'iso-8859-2'],
  ['latin5', 'iso-8859-9'],
  ['latin7', 'iso-8859-13'],
  ['sjis', 'shift_jis'],
  ['tis620', 'windows-874'],
  ['ujis', 'euc-jp'],
]);

/** Converts each byte to one character, so that the bytes can be sent on unchanged. */
export function textOfBytes(bytes: Uint8Array): string {
  const step = 8192;
  let text = '';
  for (let at = 0; at < bytes.length; at += step) {
    text += String.fromCharCode(...bytes.subarray(at, at + step));
  }
  return text;
}

export function bytesOfText(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/** Reads text that has one character for each byte in a character set of MySQL. */
export function decodeText(text: string, characterSet: string): string {
  if (!/[\x80-\xff]/.test(text)) return text;
  return new TextDecoder(encodingLabels.get(characterSet) ?? 'utf-8').decode(bytesOfText(text));
}

/**
 * One statement and its tokens. Tokens can be replaced or removed, and every other byte, comments
 * and layout included, stays as it was written. An index past the last token matches nothing.
 */
export class ParsedSql {
  readonly bytes: Uint8Array;
  readonly dialect: InputDialect;
  readonly #tokens: PlacedToken[] = [];
  readonly #edits = new Map<number, string>();

  constructor(bytes: Uint8Array, dialect: InputDialect) {
    this.bytes = bytes;
    this.dialect = dialect;
    const lexer = new SqlLexer(({ kind, text }, start, end) => {
      if (lexer.isSkipping) return;
      this.#tokens.push({ kind, text, start, end });
      if (readWhole.has(this.word(0))) return;
      lexer.isSkipping = (kind === 'word' && dataWords.has(text)) || this.length >= headTokensMax;
    });
    lexer.dialect = dialect;
    for (let at = 0; at < bytes.length && !lexer.isSkipping; at += sliceBytes)
      lexer.push(bytes.subarray(at, at + sliceBytes));
    lexer.end();
  }

  get length(): number {
    return this.#tokens.length;
  }

  /** The keyword, number or unquoted name at this index, in lower case; otherwise empty. */
  word(at: number): string {
    const token = this.#tokens[at];
    return token?.kind === 'word' ? token.text : '';
  }

  mark(at: number): string {
    const token = this.#tokens[at];
    return token?.kind === 'mark' ? token.text : '';
  }

  isString(at: number): boolean {
    const kind = this.#tokens[at]?.kind;
    return kind === 'text' || kind === 'either';
  }

  /** True if nothing stands between this token and the one before it. */
  isAttached(at: number): boolean {
    return at < this.length && this.#tokens[at - 1]?.end === this.#tokens[at]?.start;
  }

  /** A word, name or string without its quotes, in its own case and decoded; otherwise empty. */
  name(at: number): string {
    const token = this.#tokens[at];
    if (token === undefined || token.kind === 'mark') return '';
    const written = decodeText(this.#slice(token.start, token.end), this.dialect.encoding);
    if (token.kind === 'word') return written;
    const quote = written.charAt(0);
    return written.slice(1, -1).replaceAll(quote + quote, quote);
  }

  /** The index of the first token from `at` on that is not one of these words. */
  skip(at: number, ...words: readonly string[]): number {
    let next = at;
    while (words.includes(this.word(next))) next += 1;
    return next;
  }

  /** The indexes in this range that are outside of parentheses; the parentheses are left out. */
  topLevel({ from, to }: TokenRange): readonly number[] {
    const found: number[] = [];
    for (let at = from; at < to; at += 1) {
      if (this.mark(at) === '(') at = this.closing(at);
      else found.push(at);
    }
    return found;
  }

  /** The index of the first of these words outside of parentheses; -1 if there is none. */
  find(range: TokenRange, ...words: readonly string[]): number {
    return this.topLevel(range).find((at) => words.includes(this.word(at))) ?? -1;
  }

  /** The index of the parenthesis that closes the one at `open`; `length` if none does. */
  closing(open: number): number {
    let depth = 0;
    for (let at = open; at < this.length; at += 1) {
      if (this.mark(at) === '(') depth += 1;
      else if (this.mark(at) === ')') depth -= 1;
      if (depth === 0) return at;
    }
    return this.length;
  }

  /** The index of the parenthesis that the one at `close` closes; 0 if there is none. */
  opening(close: number): number {
    let depth = 0;
    for (let at = close; at > 0; at -= 1) {
      if (this.mark(at) === ')') depth += 1;
      else if (this.mark(at) === '(') depth -= 1;
      if (depth === 0) return at;
    }
    return 0;
  }

  /** The items of a comma-separated list. */
  items(range: TokenRange): readonly TokenRange[] {
    const commas = this.topLevel(range).filter((at) => this.mark(at) === ',');
    return [range.from - 1, ...commas].map((comma, index) => ({
      from: comma + 1,
      to: commas[index] ?? range.to,
    }));
  }

  /** All tokens from this index on. */
  rest(from: number): TokenRange {
    return { from, to: this.length };
  }

  /** The token as it is now written, with one character for each byte. */
  written(at: number): string {
    const token = this.#tokens[at];
    return this.#edits.get(at) ?? (token === undefined ? '' : this.#slice(token.start, token.end));
  }

  /** These tokens as they are now written, without the comments and line breaks between them. */
  text({ from, to }: TokenRange, written = (at: number): string => this.written(at)): string {
    let text = '';
    for (let at = from; at < to; at += 1)
      text += (at === from || this.isAttached(at) ? '' : ' ') + written(at);
    return text;
  }

  replace(at: number, text: string): void {
    if (text !== this.written(at)) this.#edits.set(at, text);
  }

  remove({ from, to }: TokenRange): void {
    for (let at = from; at < to; at += 1) this.#edits.set(at, '');
  }

  /** Removes items of a list, and the commas that are no longer needed. */
  removeItems(items: readonly TokenRange[], removed: readonly TokenRange[]): void {
    const firstKept = items.find((item) => !removed.includes(item));
    for (const [index, item] of items.entries()) {
      const isRemoved = removed.includes(item);
      if (isRemoved) this.remove(item);
      if (index > 0 && (isRemoved || item === firstKept)) this.replace(item.from - 1, '');
    }
  }

  /** The original statement with other text in place of these tokens. It makes no edit. */
  withText({ from, to }: TokenRange, text: string): string {
    const before = this.#slice(0, this.#tokens[from]?.start ?? 0);
    return `${before} ${text} ${this.#slice(this.#tokens[to - 1]?.end ?? 0, this.bytes.length)}`;
  }

  /** The statement to send: the original bytes, unless a token was changed. */
  get edited(): Uint8Array | string {
    if (this.#edits.size === 0) return this.bytes;
    let text = '';
    let copied = 0;
    for (const [at, { start, end }] of this.#tokens.entries()) {
      const edit = this.#edits.get(at);
      if (edit === undefined) continue;
      const before = this.#slice(copied, start);
      text += (edit === '' ? before.replace(/(?<=^|[^ \n]) +$|^\n +$/, '') : before) + edit;
      copied = end;
    }
    return text + this.#slice(copied, this.bytes.length);
  }

  #slice(start: number, end: number): string {
    return textOfBytes(this.bytes.subarray(start, end));
  }
}
