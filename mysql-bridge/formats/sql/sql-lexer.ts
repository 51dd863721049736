import { latin1 } from '../../../base/bytes.ts';
import { closingQuoteAt } from '../../../base/quoted-text.ts';
import { ByteClass, type ByteClasses, isPair, usualClasses } from './byte-classes.ts';
import { CommentReader } from './sql-comments.ts';
import { NumberContext } from './sql-numbers.ts';

/** One token of a statement. */
export interface SqlToken {
  /**
   * `word`: a keyword, a bare name or a number. `name`: in backticks. `text`: in single quotes or
   * in dollar quotes. `either`: in double quotes, which stand for a text or, under ANSI_QUOTES, for
   * a name. `mark`: any other single character.
   */
  readonly kind: 'word' | 'name' | 'text' | 'either' | 'mark';
  /**
   * One character for each byte. Words and names are in lower case; quoted text keeps its escapes.
   */
  readonly text: string;
}

/**
 * `start` and `end` are byte offsets in the whole text, and include the token's quotes. `written`
 * is the token's text in its original case.
 */
type TokenListener = (token: SqlToken, start: number, end: number, written: string) => void;

/** The settings of a session and its server that decide where a token ends. */
export interface SqlDialect {
  /** False under NO_BACKSLASH_ESCAPES. */
  readonly hasEscapes: boolean;
  /** Under ANSI_QUOTES, double quotes enclose a name, in which a backslash escapes nothing. */
  readonly hasAnsiQuotes: boolean;
  /** See `byteClassesOf`. */
  readonly characterSet: ByteClasses | null;
  /** 80411 for MySQL 8.4.11, 260700 for 26.7.0. The server skips comments with a higher number. */
  readonly serverVersion: number;
}

/**
 * MySQL's default settings, in which every versioned comment counts as code. That is exact for a
 * text that a server has logged or stored, because it blanks the `!` of each comment that it skips.
 * A text that has yet to run needs the version of its server.
 */
export const usualDialect: SqlDialect = {
  hasEscapes: true,
  hasAnsiQuotes: false,
  characterSet: null,
  serverVersion: 999_999,
};

/** The lexer's state between two bytes. */
type State =
  | 'code'
  | 'word'
  /** After digits and a dot. */
  | 'point'
  | 'quoted'
  /** After a backslash within quotes. */
  | 'escaped'
  /** After a quote that ends the text, unless another one follows. */
  | 'closing'
  /** In a word that begins with a dollar sign. A second one makes it the opening of a text. */
  | 'tag'
  | 'quoted-by-tag'
  | 'slash'
  | 'star'
  | 'comment'
  | 'dash'
  | 'dashes'
  | 'line-comment';

/** From MySQL 8.1 on, `$tag$ … $tag$` quotes the body of a JavaScript program. */
const dollarQuotesSince = 80_100;
/** A longer token is truncated. */
export const tokenBytesMax: number = 64 * 1024;

const byte = (character: string): number => character.charCodeAt(0);
const dollar = byte('$');
const dot = byte('.');
const backslash = byte('\\');
const quoteKinds: ReadonlyMap<number, SqlToken['kind']> = new Map([
  [byte("'"), 'text'],
  [byte('"'), 'either'],
  [byte('`'), 'name'],
]);

/**
 * Splits SQL into tokens as MySQL does (`sql/sql_lex.cc`). The input may arrive in chunks of any
 * size, and only the current token is buffered. Comments are skipped, except for the versioned ones
 * that the server executes. `test/integration/sql-lexer.test.ts` compares it with a real server.
 */
export class SqlLexer {
  /** While this is set, only the ends of statements are reported. */
  isSkipping = false;
  /** Once this is set, the rest of the text is ignored. */
  isStopped = false;
  /** May change between two statements of one text. */
  dialect: SqlDialect = usualDialect;
  /** A backslash has stood outside of quotes, which is a syntax error. */
  hasStrayBackslash = false;
  /** A word was too long to tell whether it opens a dollar quote. */
  hasLongTag = false;
  readonly #onToken: TokenListener;
  readonly #comments: CommentReader;
  readonly #numbers = new NumberContext();
  /** The piece that is being read. */
  #piece: Uint8Array = new Uint8Array();
  /** How many bytes of the text came before that piece. */
  #offset = 0;
  /** Offset of the current token. */
  #start = 0;
  /** The offsets after the latest token, and after the latest comment or version. */
  #end = 0;
  #commentEnd = -1;
  #state: State = 'code';
  #quote = 0;
  #text = '';
  /** The opening dollar quote, and how much of the closing one has been read. */
  #tag = '';
  #tagMatched = 0;
  /** The last byte of the previous piece. */
  #lastByte = 0;
  /** In a double-byte character set: the previous byte of the token, unless it ended a pair. */
  #firstByte = 0;

  /** `onHint` gets the text of each optimizer hint, also while tokens are skipped. */
  constructor(onToken: TokenListener, onHint?: (hint: string) => void) {
    this.#onToken = onToken;
    this.#comments = new CommentReader(onHint);
  }

  /** False while the next byte would be part of quoted text or of a comment. */
  get isInCode(): boolean {
    if (this.#state === 'comment') return this.#comments.isAtVersion;
    return !this.isInQuotes && this.#state !== 'line-comment';
  }

  get isInQuotes(): boolean {
    return /^(?:quoted|escaped)/.test(this.#state);
  }

  /**
   * Call this at a semicolon that is not part of a stored program. Returns whether it stands in a
   * versioned comment, which MySQL 8 then forgets.
   */
  endStatement(): boolean {
    const { isInVersion } = this.#comments;
    this.#comments.isInVersion = false;
    return isInVersion;
  }

  push(piece: Uint8Array): void {
    this.#piece = piece;
    for (let at = 0; at < piece.length && !this.isStopped;) at = this.#step(piece, at);
    this.#lastByte = piece[piece.length - 1] ?? this.#lastByte;
    this.#offset += piece.length;
  }

  /** Ends the text, and reports its last token. */
  end(): void {
    if (this.#state === 'word' || this.#state === 'tag') this.#endWord();
    else if (this.#state === 'point') this.#afterPoint(0);
    else if (this.#state === 'closing') this.#endQuoted(0);
    else if (this.#state === 'star') this.#mark('*');
    this.#state = 'code';
  }

  /** Prepares the lexer for another text. */
  reset(): void {
    this.#state = 'code';
    this.#text = '';
    this.#offset = 0;
    this.#end = -1;
    this.#commentEnd = -1;
    this.#lastByte = 0;
    this.#comments.isInVersion = false;
    this.isSkipping = false;
    this.isStopped = false;
    this.hasStrayBackslash = false;
    this.hasLongTag = false;
  }

  get #classes(): ByteClasses {
    return this.dialect.characterSet ?? usualClasses;
  }

  #is(byteClass: number, code: number): boolean {
    return ((this.#classes.flags[code] ?? 0) & byteClass) !== 0;
  }

  /** Returns the offset at which to continue. */
  #step(bytes: Uint8Array, at: number): number {
    switch (this.#state) {
      case 'code':
        return this.#code(bytes, at);
      case 'word':
        return this.#word(bytes, at);
      case 'quoted':
        return this.#quoted(bytes, at);
      case 'escaped':
        this.#state = 'quoted';
        return this.#keep(at, at + 1);
      case 'closing':
        return this.#closing(bytes, at);
      case 'tag':
        return this.#openingTag(bytes[at] ?? 0, at);
      case 'quoted-by-tag':
        return this.#quotedByTag(bytes, at);
      case 'comment':
        return this.#comment(bytes, at);
      case 'line-comment':
        return this.#lineComment(bytes, at);
      default:
        return this.#lookAhead(bytes[at] ?? 0, at);
    }
  }

  #code(bytes: Uint8Array, from: number): number {
    const { flags } = this.#classes;
    let at = from;
    // What is skipped over need not be cut into words.
    const passed = this.isSkipping ? ByteClass.inert : ByteClass.blank;
    while (at < bytes.length && ((flags[bytes[at] ?? 0] ?? 0) & passed) !== 0) at += 1;
    if (at === bytes.length) return at;
    this.#start = this.#offset + at;
    this.#firstByte = 0;
    if (this.#start !== this.#end) this.#numbers.interrupt();
    const code = bytes[at] ?? 0;
    if (((flags[code] ?? 0) & ByteClass.letter) !== 0) return this.#beginWord(bytes, at);
    this.#beginOther(code);
    return at + 1;
  }

  #beginOther(code: number): void {
    if (quoteKinds.has(code)) {
      this.#state = 'quoted';
      this.#quote = code;
    } else if (code === byte('/')) this.#state = 'slash';
    else if (code === byte('*')) this.#state = 'star';
    else if (code === byte('-')) this.#state = 'dash';
    else if (code === byte('#')) this.#state = 'line-comment';
    else this.#mark(String.fromCharCode(code));
    this.hasStrayBackslash ||= code === backslash;
  }

  #word(bytes: Uint8Array, from: number): number {
    const { flags, isDoubleByte } = this.#classes;
    let at = from;
    if (isDoubleByte) while (at < bytes.length && this.#takeLetter(bytes[at] ?? 0)) at += 1;
    else
      while (at < bytes.length && ((flags[bytes[at] ?? 0] ?? 0) & ByteClass.letter) !== 0) at += 1;
    this.#keep(from, at);
    if (at === bytes.length) return at;
    if (bytes[at] === dot && this.#numbers.isInteger(this.#text)) {
      this.#state = 'point';
      return at + 1;
    }
    this.#endWord(at);
    return at;
  }

  /** Whether the byte continues a word. */
  #takeLetter(code: number): boolean {
    if (this.#numbers.isInVariable && this.#is(ByteClass.first, code)) {
      if (this.#is(ByteClass.unpaired, code)) return true;
      this.#numbers.interrupt();
    }
    return this.#takeSecond(code) || this.#is(ByteClass.letter, code);
  }

  /** Whether the byte is the second of a character. */
  #takeSecond(code: number): boolean {
    const isSecond = isPair(this.#classes, this.#firstByte, code);
    this.#firstByte = isSecond ? 0 : code;
    return isSecond;
  }

  #beginWord(bytes: Uint8Array, at: number): number {
    this.#state = 'word';
    if (bytes[at] !== dollar || this.dialect.serverVersion < dollarQuotesSince) return at;
    // After a dot or `@`, MySQL reads a name. While it skips, the lexer may be inside a word.
    const previous = this.#start === this.#commentEnd ? 0 : (bytes[at - 1] ?? this.#lastByte);
    if (this.#is(ByteClass.letter, previous) || previous === dot || previous === byte('@'))
      return at;
    this.#state = 'tag';
    this.#tag = '$';
    return this.#keep(at, at + 1);
  }

  /** A number and the name that follows it are two words. */
  #endWord(end = 0): void {
    const text = this.#text;
    const digits = this.#numbers.digitsOf(text);
    this.#numbers.takeWord(text, digits);
    if (digits > 0 && digits < text.length) {
      this.#text = text.slice(0, digits);
      this.#emit('word', this.#start + digits - this.#offset);
      this.#start += digits;
      this.#text = text.slice(digits);
    }
    this.#emit('word', end);
  }

  /** A dot without a fraction belongs to its number, so the next word does not seem qualified. */
  #afterPoint(code: number, at = 0): number {
    const hasFraction = code >= byte('0') && code <= byte('9');
    if (!hasFraction) this.#text += '.';
    this.#endWord(hasFraction ? at - 1 : at);
    this.#start = this.#end;
    if (hasFraction) this.#mark('.');
    return at;
  }

  #openingTag(code: number, at: number): number {
    this.hasLongTag ||= this.#tag.length >= tokenBytesMax;
    if (this.hasLongTag || !this.#takeLetter(code)) {
      this.#state = 'word';
      return at;
    }
    this.#tag += String.fromCharCode(code);
    if (code !== dollar) return this.#keep(at, at + 1);
    this.#state = 'quoted-by-tag';
    this.#text = '';
    this.#tagMatched = 0;
    return at + 1;
  }

  #quotedByTag(bytes: Uint8Array, from: number): number {
    const tag = this.#tag;
    let at = from;
    // MySQL does not try the byte at which a match has failed as the start of another.
    for (; at < bytes.length && this.#tagMatched < tag.length; at += 1)
      this.#tagMatched = bytes[at] === tag.charCodeAt(this.#tagMatched) ? this.#tagMatched + 1 : 0;
    this.#keep(from, at);
    if (this.#tagMatched < tag.length) return at;
    if (this.#text.length < tokenBytesMax) this.#text = this.#text.slice(0, -tag.length);
    this.#emit('text', at);
    return at;
  }

  #quoted(bytes: Uint8Array, from: number): number {
    const quote = this.#quote;
    const isName = quote === byte('`') || (this.dialect.hasAnsiQuotes && quote === byte('"'));
    const hasEscapes = this.dialect.hasEscapes && !isName;
    if (this.#classes.isDoubleByte) return this.#quotedPairs(bytes, from, hasEscapes);
    const at = closingQuoteAt(bytes, from, { quote, hasEscapes });
    this.#keep(from, Math.min(at, bytes.length));
    if (at !== bytes.length) this.#state = at < bytes.length ? 'closing' : 'escaped';
    return at + 1;
  }

  /** A backslash escapes one byte, even the first of a character. */
  #quotedPairs(bytes: Uint8Array, from: number, hasEscapes: boolean): number {
    let at = from;
    for (; at < bytes.length && this.#state === 'quoted'; at += 1) {
      const code = bytes[at] ?? 0;
      if (this.#takeSecond(code)) continue;
      if (code === this.#quote) this.#state = 'closing';
      else if (code === backslash && hasEscapes) this.#state = 'escaped';
    }
    this.#keep(from, this.#state === 'closing' ? at - 1 : at);
    return at;
  }

  #closing(bytes: Uint8Array, at: number): number {
    if (bytes[at] !== this.#quote) {
      this.#endQuoted(at);
      return at;
    }
    this.#state = 'quoted';
    return this.#keep(at, at + 1);
  }

  #endQuoted(end: number): void {
    this.#numbers.interrupt();
    this.#emit(quoteKinds.get(this.#quote) ?? 'text', end);
  }

  #comment(bytes: Uint8Array, from: number): number {
    const comments = this.#comments;
    const at = comments.step(bytes, from, this.#classes.flags, this.dialect.serverVersion);
    if (!comments.isClosed) return at;
    this.#numbers.interrupt();
    this.#commentEnd = this.#offset + at;
    this.#start = this.#commentEnd - comments.digits.length;
    this.#state = comments.digits === '' ? 'code' : 'word';
    this.#text = this.isSkipping ? '' : comments.digits;
    return at;
  }

  #lineComment(bytes: Uint8Array, from: number): number {
    const found = bytes.indexOf(byte('\n'), from);
    if (found === -1) return bytes.length;
    this.#state = 'code';
    return found + 1;
  }

  /** Handles the states that one more byte decides. */
  #lookAhead(code: number, at: number): number {
    const state = this.#state;
    if (state === 'point') return this.#afterPoint(code, at);
    if (state === 'dashes') return this.#afterDashes(code, at);
    this.#state = 'code';
    if (state === 'dash' && code === byte('-')) this.#state = 'dashes';
    else if (state === 'slash' && code === byte('*')) {
      this.#state = 'comment';
      this.#comments.open();
    } else if (state === 'star' && code === byte('/') && this.#comments.isInVersion)
      this.#comments.isInVersion = false;
    else {
      this.#mark(String.fromCharCode(this.#piece[at - 1] ?? this.#lastByte));
      return at;
    }
    return at + 1;
  }

  /** Two dashes begin a comment only before a blank or a control character. */
  #afterDashes(code: number, at: number): number {
    if (this.#is(ByteClass.control, code)) this.#state = 'line-comment';
    else {
      // The second one may still begin a comment.
      this.#mark('-');
      this.#state = 'dash';
    }
    return at;
  }

  #keep(from: number, to: number): number {
    const bytes = this.#piece;
    if (!this.isSkipping && this.#text.length < tokenBytesMax) {
      for (let at = from; at < to; at += 1) this.#text += String.fromCharCode(bytes[at] ?? 0);
    }
    return to;
  }

  #emit(kind: SqlToken['kind'], end: number): void {
    const text = this.#text;
    this.#text = '';
    this.#state = 'code';
    this.#end = this.#offset + end;
    if (this.isSkipping) return;
    const isFolded = kind === 'word' || kind === 'name';
    this.#onToken({ kind, text: isFolded ? lowerAscii(text) : text }, this.#start, this.#end, text);
  }

  #mark(text: string): void {
    const start = this.#start;
    this.#start += 1;
    this.#end = this.#start;
    this.#numbers.takeMark(text);
    if (!this.isSkipping || text === ';')
      this.#onToken({ kind: 'mark', text }, start, start + 1, text);
  }
}

/** Bytes above ASCII are parts of characters, and stay as they are. */
export function lowerAscii(text: string): string {
  if (!/[\x80-\xff]/.test(text)) return text.toLowerCase();
  return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/** The tokens of a whole text that has one character for each byte. */
export function tokensOf(
  text: string,
  dialect: SqlDialect = usualDialect,
  onHint?: (hint: string) => void,
): readonly SqlToken[] {
  const tokens: SqlToken[] = [];
  const lexer = new SqlLexer((token) => tokens.push(token), onHint);
  lexer.dialect = dialect;
  lexer.push(latin1(text));
  lexer.end();
  return tokens;
}
