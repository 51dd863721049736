import { type DdlHead, readDdlHead } from './ddl-head.ts';
import type { SqlToken } from './sql-lexer.ts';

/**
 * The tokens of one statement. Positions such as `at` and `from` are token indexes. Reading beyond
 * the end returns an empty string. A "mark" is a punctuation token.
 */
export class TokenList {
  readonly tokens: readonly SqlToken[];

  constructor(tokens: readonly SqlToken[]) {
    this.tokens = tokens;
  }

  /** The index of the keyword that names the kind of object in a CREATE, ALTER or DROP. */
  get kindAt(): number {
    return this.#head()?.kindAt ?? 1;
  }

  /** The kind of object, such as `table`. */
  get kind(): string {
    return this.word(this.kindAt);
  }

  /** The index after the name of the object that is created, altered or dropped. */
  get afterObject(): number {
    return this.afterName(this.#head()?.nameAt ?? 2);
  }

  #head(): DdlHead | null {
    return readDdlHead((at) => this.word(at) || this.mark(at));
  }

  /** The index after the name that begins at `at`, with or without a schema. */
  afterName(at: number): number {
    return at + (this.mark(at + 1) === '.' ? 3 : 1);
  }

  /** The index after the bracket that closes the one at `from`. */
  afterBrackets(from: number): number {
    let depth = 0;
    for (let at = from; at < this.tokens.length; at += 1) {
      if (this.mark(at) === '(') depth += 1;
      else if (this.mark(at) === ')') depth -= 1;
      if (depth === 0) return at + 1;
    }
    return this.tokens.length;
  }

  /** The keyword, number or unquoted name at `at`; empty for any other token. */
  word(at: number): string {
    const token = this.tokens[at];
    return token?.kind === 'word' ? token.text : '';
  }

  mark(at: number): string {
    const token = this.tokens[at];
    return token?.kind === 'mark' ? token.text : '';
  }

  /** The name at `at`, with any kind of quoting; empty for punctuation. */
  name(at: number): string {
    const token = this.tokens[at];
    return token === undefined || token.kind === 'mark' ? '' : token.text;
  }

  /** Skips any of these words, starting at `at`, and returns the index after them. */
  after(at: number, ...words: readonly string[]): number {
    let next = at;
    while (words.includes(this.word(next))) next += 1;
    return next;
  }

  /**
   * Returns the index of the first of these keywords outside of brackets, or the number of tokens
   * if there is none. A word after `.` or `@` is a name, not a keyword.
   */
  find(from: number, ...words: readonly string[]): number {
    let depth = 0;
    for (let at = from; at < this.tokens.length; at += 1) {
      const mark = this.mark(at);
      if (mark === '(') depth += 1;
      else if (mark === ')') depth -= 1;
      else if (depth === 0 && words.includes(this.word(at)) && !/[.@]/.test(this.mark(at - 1)))
        return at;
    }
    return this.tokens.length;
  }

  /** Returns the index at which each item of a list begins. Commas and `words` separate items. */
  listed(range: { readonly from: number; readonly to: number }, ...words: string[]): number[] {
    const found: number[] = [];
    let depth = 0;
    let isExpected = true;
    for (let at = range.from; at < range.to; at += 1) {
      const mark = this.mark(at);
      if (mark === '(') depth += 1;
      else if (mark === ')') depth -= 1;
      if (depth > 0) continue;
      if (mark === ',' || words.includes(this.word(at))) isExpected = true;
      else if (isExpected) {
        found.push(at);
        isExpected = false;
      }
    }
    return found;
  }
}
