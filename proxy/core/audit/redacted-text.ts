import { clusterSettings } from '../../../mysql-bridge/formats/protocol/cluster-settings.ts';
import type { SqlDialect, SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';

/** Stands for text that is left out. It is ASCII, so it is the same in each character set. */
export const ellipsis = '...';

/** A longer token is no valid name. */
const tokenLengthMax = 400;
const number = /^(?:\d+(?:e\d*)?|0x[\da-f]+|0b[01]+)$/;
const accountStatement =
  /^(?:(?:create|alter|drop|rename) (?:user|role)|(?:grant|revoke) .*|set (?:password|default|role)|show grants)$/;
const beforeAccount = /^(?:user|role|exists|to|from|for|on|grant|revoke|except|using|,)$/;
const beforeName = /^(?:table|view|database|schema|exists|into|join|update)$/;
/** The statements whose syntax has a place for a password. */
const credentialStatement =
  /^(?:(?:create|alter) (?:user|server)|(?:grant|set|change|start|clone) .*)$/;
const credentialWord = /^identified$|password|passwd|pwd|secret/;
const beforeCredential = /^(?:by|as|replace|=)$/;
const sizedType =
  /^(?:(?:var)?(?:char|binary)|(?:tiny|small|medium|big)?int|integer|decimal|numeric|float|double|bit|datetime|timestamp|time|vector)$/;

const quotes: Readonly<Record<SqlToken['kind'], string>> = {
  word: '',
  mark: '',
  name: '`',
  text: "'",
  either: '"',
};

/**
 * Writes a statement again from its tokens, with `?` for each value and without comments. Nothing
 * tells a secret from another value, so all values go, except where the syntax requires the name of
 * an account, the size of a type or the like.
 */
export class RedactedText {
  /** The number of characters so far. */
  length = 0;
  /** A value in double quotes was left out. It is a name if the session has ANSI_QUOTES unseen. */
  mayLackName = false;
  readonly #dialect: SqlDialect;
  readonly #parts: string[] = [];
  /** The first two keywords. */
  #head = '';
  #tokens = 0;
  /** The three latest keywords or marks, the latest first. Empty for other tokens. */
  #before: readonly [string, string, string] = ['', '', ''];
  #end = 0;
  /** How many parts there were at the first word that announces a password. */
  #credentialsAt: number | null = null;
  #depth = 0;
  #rowAt = 0;
  /** The latest group in brackets, and the number of parts after it. */
  #row = { text: '', end: 0, isRepeated: false };

  constructor(dialect: SqlDialect) {
    this.#dialect = dialect;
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

  add(token: SqlToken, start: number, end: number, written: string): void {
    const word = token.kind === 'word' || token.kind === 'mark' ? token.text : '';
    const gap = this.#tokens > 0 && start > this.#end ? ' ' : '';
    if (this.#tokens < 2) this.#head += this.#tokens === 0 ? word : ` ${word}`;
    const isValue = this.#isValue(token);
    this.mayLackName ||= isValue && token.kind === 'either' && this.#credentialsAt === null;
    if (isValue) this.#addValue(gap);
    else this.#push(gap + quoted(token, written.slice(0, tokenLengthMax), this.#dialect));
    if (word === '(' || word === ')') this.#bracket(word);
    if (this.#announcesCredentials(word)) this.#credentialsAt = this.#parts.length;
    this.#before = [word, this.#before[0], this.#before[1]];
    this.#tokens += 1;
    this.#end = end;
  }

  #announcesCredentials(word: string): boolean {
    if (this.#credentialsAt !== null) return false;
    // The account of SET PASSWORD FOR comes before the password.
    if (this.#head === 'set password') return word === '=' || word === 'to' || word === 'replace';
    return credentialStatement.test(this.#head) && credentialWord.test(word);
  }

  #isValue({ kind, text }: SqlToken): boolean {
    if (kind === 'mark') return text === '?';
    const isCredential = this.#credentialsAt !== null && beforeCredential.test(this.#before[0]);
    if (isCredential) return kind !== 'word' || text !== 'random';
    if (kind === 'word') return number.test(text) && !this.#isPublicNumber();
    if (kind === 'name') return false;
    if (kind === 'either' && (this.#dialect.hasAnsiQuotes || beforeName.test(this.#before[0])))
      return false;
    return !this.#isAccount() && !this.#isSetting();
  }

  #isAccount(): boolean {
    const [last, second] = this.#before;
    if (last === '@' || (last === '=' && second === 'definer')) return true;
    if (this.#head === 'set password') return last === 'for';
    return accountStatement.test(this.#head) && beforeAccount.test(last);
  }

  #isSetting(): boolean {
    const [last, second, third] = this.#before;
    return last === '=' && clusterSettings.has(second) && /^(?:global|persist)$/.test(third);
  }

  #isPublicNumber(): boolean {
    const [last, second, third] = this.#before;
    if (this.#head.startsWith('kill') || this.#isSetting()) return true;
    if (!/^(?:create|alter) /.test(this.#head)) return false;
    if (last === '(') return sizedType.test(second);
    return last === ',' && third === '(' && number.test(second) && !this.#endsWithValue(2);
  }

  /** Whether the part that is `back` places from the end stands for values. */
  #endsWithValue(back: number): boolean {
    const part = this.#parts.at(-back) ?? '';
    return part === '?' || part === ' ?' || part === ` ${ellipsis}`;
  }

  /** A decimal fraction becomes one `?`, and a list of values becomes `?, ...`. */
  #addValue(gap: string): void {
    const [last] = this.#before;
    const continues = (last === '.' || last === ',') && this.#endsWithValue(2);
    if (!continues) this.#push(`${gap}?`);
    else if (last === '.' || this.#parts.at(-2) === ` ${ellipsis}`)
      this.#cutTo(this.#parts.length - 1);
    else this.#push(` ${ellipsis}`);
  }

  /** The rows of an INSERT become `(?, ...), ...`. */
  #bracket(mark: '(' | ')'): void {
    this.#depth += mark === '(' ? 1 : -1;
    if (mark === '(' && this.#depth === 1) this.#rowAt = this.#parts.length - 1;
    if (mark === '(' || this.#depth !== 0) return;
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
function quoted({ kind }: SqlToken, written: string, { characterSet }: SqlDialect): string {
  const quote = quotes[kind];
  if (quote === '') return written;
  const isPlain = characterSet === null && (kind === 'name' || !written.includes('\\'));
  return quote + (isPlain ? written.replaceAll(quote, quote + quote) : written) + quote;
}
