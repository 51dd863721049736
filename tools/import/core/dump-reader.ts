import { concatBytes } from '../../../base/bytes.ts';
import { closingQuoteAt } from '../../../base/quoted-text.ts';

/** A statement of a dump without its delimiter, or a comment line between two of them. */
export type DumpPart =
  | { readonly kind: 'statement'; readonly bytes: Uint8Array }
  | { readonly kind: 'comment'; readonly text: string };

/** Where the reader stands between two bytes. */
type Place = 'between' | 'code' | 'quoted' | 'block-comment' | 'line-comment';

const byte = (character: string): number => character.charCodeAt(0);
const newline = byte('\n');
const star = byte('*');
const slash = byte('/');
const dash = byte('-');
const semicolon = Uint8Array.of(byte(';'));
const quotes: ReadonlySet<number> = new Set([byte("'"), byte('"'), byte('`')]);
/** 1: it may open what is quoted or commented out. */
const openers = Uint8Array.from({ length: 256 }, (_, code) =>
  quotes.has(code) || '/-#'.includes(String.fromCharCode(code)) ? 1 : 0,
);
/** What must be seen ahead to tell a delimiter, a comment or the word DELIMITER. */
const lookahead = 32;
const empty = new Uint8Array();

/** One character for each byte, so that nothing is lost on the way back. */
export function textOfBytes(bytes: Uint8Array): string {
  const step = 8192;
  let text = '';
  for (let at = 0; at < bytes.length; at += step) {
    text += String.fromCharCode(...bytes.subarray(at, at + step));
  }
  return text;
}

/**
 * Cuts the text of a dump into statements as the `mysql` client does, whatever chunks it comes in.
 * Only the statement at hand is kept.
 */
export class DumpReader {
  #place: Place = 'between';
  #quote = 0;
  #delimiter: Uint8Array = semicolon;
  /** Seen, but not judged yet. */
  #rest: Uint8Array = empty;
  /** Of a statement that is not over. */
  #parts: Uint8Array[] = [];
  #data: Uint8Array = empty;
  #at = 0;
  #start = 0;

  /** Take every part before the next chunk is pushed. */
  *push(chunk: Uint8Array): Generator<DumpPart> {
    yield* this.#read(this.#rest.length === 0 ? chunk : concatBytes([this.#rest, chunk]), false);
  }

  /** What stands behind the last delimiter is a statement, too. */
  *end(): Generator<DumpPart> {
    yield* this.#read(this.#rest, true);
    if (this.#place === 'between') return;
    yield this.#statement(this.#data.length);
  }

  *#read(data: Uint8Array, isLast: boolean): Generator<DumpPart> {
    this.#data = data;
    this.#at = 0;
    this.#start = 0;
    const end = isLast ? data.length : data.length - lookahead;
    while (this.#at < end) {
      const before = this.#at;
      const part = this.#step(end, isLast);
      if (part !== null) yield part;
      // A line that is not over.
      else if (this.#at === before && this.#place === 'between') break;
    }
    if (this.#place !== 'between' && !isLast)
      this.#parts.push(data.subarray(this.#start, this.#at));
    this.#rest = data.subarray(this.#at);
  }

  #step(end: number, isLast: boolean): DumpPart | null {
    switch (this.#place) {
      case 'between':
        return this.#between(isLast);
      case 'code':
        return this.#code(end) ? this.#statement(this.#at - this.#delimiter.length) : null;
      case 'quoted':
        this.#skipQuoted(end);
        return null;
      default:
        this.#skipComment(end);
        return null;
    }
  }

  /** In front of a statement: blanks, comments, and orders to the client. */
  #between(isLast: boolean): DumpPart | null {
    const data = this.#data;
    const code = data[this.#at] ?? 0;
    if (code <= 0x20) this.#at += 1;
    else if (this.#isDelimiter(this.#at)) this.#at += this.#delimiter.length;
    else if (this.#isLineComment(this.#at) || this.#isOrder()) return this.#line(isLast);
    else if (this.#isBlockComment(this.#at)) {
      const end = indexOfPair(data, this.#at + 2);
      if (end === -1 && !isLast) return null;
      this.#at = end === -1 ? data.length : end + 2;
    } else {
      this.#place = 'code';
      this.#start = this.#at;
    }
    return null;
  }

  #line(isLast: boolean): DumpPart | null {
    const found = this.#data.indexOf(newline, this.#at);
    if (found === -1 && !isLast) return null;
    const end = found === -1 ? this.#data.length : found;
    const isOrder = this.#isOrder();
    const text = textOfBytes(this.#data.subarray(this.#at, end)).trim();
    this.#at = Math.min(end + 1, this.#data.length);
    if (!isOrder) return { kind: 'comment', text };
    const [, delimiter = ';'] = text.split(/\s+/);
    this.#delimiter = Uint8Array.from(delimiter, byte);
    return { kind: 'comment', text: '' };
  }

  /** True behind the delimiter of a statement. */
  #code(end: number): boolean {
    const data = this.#data;
    const first = this.#delimiter[0];
    for (let at = this.#at; at < end; at += 1) {
      const code = data[at] ?? 0;
      if (code === first && this.#isDelimiter(at)) {
        this.#at = at + this.#delimiter.length;
        return true;
      }
      const place = openers[code] === 1 ? this.#opening(code, at) : null;
      if (place === null) continue;
      this.#place = place;
      this.#quote = code;
      this.#at = at + (place === 'block-comment' ? 2 : 1);
      return false;
    }
    this.#at = end;
    return false;
  }

  #opening(code: number, at: number): Place | null {
    if (quotes.has(code)) return 'quoted';
    if (code === slash && this.#isBlockComment(at)) return 'block-comment';
    return this.#isLineComment(at) ? 'line-comment' : null;
  }

  #skipComment(end: number): void {
    const isLine = this.#place === 'line-comment';
    const found = isLine
      ? this.#data.indexOf(newline, this.#at)
      : indexOfPair(this.#data, this.#at);
    const isFound = found !== -1 && found < end;
    this.#at = isFound ? found + (isLine ? 1 : 2) : end;
    if (isFound) this.#place = 'code';
  }

  /** A doubled quote ends the text and begins it anew. */
  #skipQuoted(end: number): void {
    const { length } = this.#data;
    const quote = this.#quote;
    const at = closingQuoteAt(this.#data, this.#at, { quote, hasEscapes: quote !== byte('`') });
    if (at < length) this.#place = 'code';
    // A last backslash is read again, with the byte that it escapes.
    this.#at = at > length ? Math.max(length - 1, end) : Math.min(at + 1, length);
  }

  #statement(end: number): DumpPart {
    const bytes = concatBytes([...this.#parts, this.#data.subarray(this.#start, end)]);
    this.#parts = [];
    this.#place = 'between';
    return { kind: 'statement', bytes };
  }

  #isDelimiter(at: number): boolean {
    return this.#delimiter.every((code, index) => this.#data[at + index] === code);
  }

  #isLineComment(at: number): boolean {
    const data = this.#data;
    if (data[at] === byte('#')) return true;
    return data[at] === dash && data[at + 1] === dash && (data[at + 2] ?? newline) <= 0x20;
  }

  /** Not one that the server carries out. MariaDB's own, `/*M!`, are comments to MySQL. */
  #isBlockComment(at: number): boolean {
    const data = this.#data;
    return data[at] === slash && data[at + 1] === star && data[at + 2] !== byte('!');
  }

  #isOrder(): boolean {
    if (((this.#data[this.#at] ?? 0) | 0x20) !== byte('d')) return false;
    return /^delimiter\s/i.test(textOfBytes(this.#data.subarray(this.#at, this.#at + 10)));
  }
}

/** Of the end of a comment. */
function indexOfPair(data: Uint8Array, from: number): number {
  let at = data.indexOf(star, from);
  while (at !== -1 && data[at + 1] !== slash) at = data.indexOf(star, at + 1);
  return at;
}
