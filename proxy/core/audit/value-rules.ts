import type { SqlDialect, SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { NumberContext } from '../../../mysql-bridge/formats/sql/sql-numbers.ts';

/** A token, and where it stands. */
export interface PlacedToken extends SqlToken {
  /** The text in its original case. */
  readonly written: string;
  /** Neither a blank nor a comment stands before it. */
  readonly isJoined: boolean;
}

const accountStatement =
  /^(?:(?:create|alter|drop|rename) (?:user|role)|(?:grant|revoke) .*|set (?:default|role)|show (?:grants|create))$/;
const beforeAccount = /^(?:user|role|exists|to|from|for|on|grant|revoke|except|using|,)$/;
const beforeDefiner = /^(?:create|alter|replace|undefined|merge|temptable)$/;
/** In a stored program, a statement that can name an account begins after one of these. */
const beforeStatement = /^(?:;|begin|then|else|do|loop|repeat)$/;
/** After these, SET can also be part of an UPDATE or an ALTER TABLE. */
const beforeBody = /^(?:\)|data|definer|deterministic|invoker|sql)$/;
const accountVerb = /^(?:create|alter|drop|rename|grant|revoke|set|show)$/;
/** The statements whose syntax has a place for a password, and the words that announce it. */
const userStatement = /^(?:(?:create|alter) user|grant .*)$/;
const userCredential = /^(?:identified|by|password)$/;
const otherStatement = /^(?:(?:create|alter) server|(?:set|change|start|clone) .*)$/;
const otherCredential = /^identified$|password|passwd|pwd|secret/;
const beforeCredential = /^(?:by|as|replace|=)$/;
const sizedType =
  /^(?:var(?:char|binary)|(?:tiny|small|medium|big)?int|integer|decimal|numeric|float|double|bit|datetime)$/;
/** These are also functions or operators, unless a name or AS stands before them. */
const typeOrFunction = /^(?:char|binary|timestamp|time|vector)$/;
const beforeExpression =
  /^(?:\W|all|and|between|binary|both|by|case|default|distinct(?:row)?|div|do|else|elseif|escape|for|from|having|high_priority|if|in|interval|leading|like|mod|not|on|or|regexp|return|rlike|select|sql_\w+|straight_join|then|trailing|until|when|where|while|xor)$/;
const characterSet =
  /^(?:ascii|big5|binary|cp\d{3,4}|euc(?:jpms|kr)|gb(?:k|2312|18030)|koi8[ru]|latin\d|[su]jis|ucs2|utf(?:8(?:mb[34])?|16(?:le)?|32))$/i;
const engine = /^(?:innodb|myisam|memory|archive|csv|blackhole)$/i;
const loginPlugin =
  /^(?:(?:caching_sha2|sha256|mysql_native)_password|mysql_no_login|auth_socket|authentication_[a-z_]+)$/i;

/**
 * Tells the values in a statement from its names, token by token. Nothing tells a secret from
 * another value, so all strings and numbers count as values, except where the syntax requires a
 * name, the size of a type or the like.
 */
export class ValueRules {
  /** A word has announced a password. */
  hasCredentials = false;
  /** The tokens that follow are the value of a cluster-wide setting. The caller sets this. */
  isInSetting = false;
  /** How many brackets are open. */
  depth = 0;
  readonly #dialect: SqlDialect;
  /** The first two keywords of the statement, or of the latest statement in its stored program. */
  #head = '';
  #headWords = 0;
  #isDefinition = false;
  /** The latest keywords or marks, the latest first. Empty for other tokens. */
  #before: readonly [string, string, string] = ['', '', ''];
  readonly #numbers = new NumberContext();
  #hasAssignment = false;
  #isInSize = false;
  #hasQuery = false;

  constructor(dialect: SqlDialect) {
    this.#dialect = dialect;
  }

  /** Returns whether the token is a value. */
  take(token: PlacedToken): boolean {
    const word = token.kind === 'word' || token.kind === 'mark' ? token.text : '';
    const numbers = this.#numbers;
    if (!token.isJoined || word === '') numbers.interrupt();
    const isKeyword = !numbers.isInName;
    this.#followHead(word);
    const digits = token.kind === 'word' ? numbers.digitsOf(token.written) : 0;
    const isValue = this.#isValue(token, digits > 0);
    this.#follow(isKeyword || token.kind === 'mark' ? word : '');
    if (token.kind === 'word') numbers.takeWord(word, digits);
    else if (token.kind === 'mark') numbers.takeMark(word);
    return isValue;
  }

  #followHead(word: string): void {
    const [last] = this.#before;
    const follows = beforeStatement.test(last) || (beforeBody.test(last) && word !== 'set');
    if (this.#isDefinition && (last === ';' || (follows && accountVerb.test(word)))) {
      this.#headWords = 0;
      this.#hasAssignment = false;
    }
    if (this.#headWords < 2) this.#head = this.#headWords === 0 ? word : `${this.#head} ${word}`;
    this.#headWords += 1;
    this.#isDefinition ||= this.#head === 'create' || this.#head === 'alter';
  }

  #follow(word: string): void {
    const [last, second] = this.#before;
    if (word === '(') this.depth += 1;
    if (word === ')') this.depth -= 1;
    if (word === '(') this.#isInSize = this.#isDefinition && isSizedType(last, second);
    else this.#isInSize &&= /^(?:\d+|,)$/.test(word);
    if (word === ',' && this.depth === 0) this.isInSetting = false;
    this.#hasQuery ||= word === 'select';
    this.#hasAssignment ||= word === '=';
    this.hasCredentials ||= this.#credentialWords?.test(word) === true;
    this.#before = [word, last, second];
  }

  /** The words that announce a password in this statement; null if it has no place for one. */
  get #credentialWords(): RegExp | null {
    const head = this.#head;
    // In a stored program, SET assigns to local variables.
    if (this.#isDefinition && head.startsWith('set ')) return null;
    // The account of SET PASSWORD FOR comes before the password.
    if (head === 'set password') return /^(?:=|to|replace)$/;
    if (userStatement.test(head)) return userCredential;
    return otherStatement.test(head) ? otherCredential : null;
  }

  #isValue(token: PlacedToken, isNumber: boolean): boolean {
    const { kind, text } = token;
    if (kind === 'mark') return text === '?';
    if (this.#isCredential()) return kind !== 'word' || text !== 'random';
    if (this.#isPublic()) return false;
    if (kind === 'word') return isNumber && !(this.#isInSize && /^\d{1,5}$/.test(text));
    return !this.#isQuotedName(token);
  }

  #isQuotedName({ kind, text }: SqlToken): boolean {
    if (kind === 'name' || (kind === 'either' && this.#dialect.hasAnsiQuotes)) return true;
    return this.#isAccount() || this.#isNameOfOption(text);
  }

  /** Even a word is left out where a password may stand, because its quotes may be missing. */
  #isCredential(): boolean {
    if (!this.hasCredentials || this.isInSetting || this.depth > 0) return false;
    return this.#credentialWords !== null && beforeCredential.test(this.#before[0]);
  }

  /** The id in a KILL and the value of a setting stay, but not the values of a subquery in them. */
  #isPublic(): boolean {
    return (this.isInSetting || this.#head.startsWith('kill ')) && !this.#hasQuery;
  }

  #isAccount(): boolean {
    const [last, second, third] = this.#before;
    if (last === '@') return true;
    if (last === '=') return second === 'definer' && beforeDefiner.test(third);
    if (this.depth > 0 || this.#hasAssignment) return false;
    if (this.#head === 'set password') return last === 'for';
    if (last === 'as') return this.#head.startsWith('grant ');
    return accountStatement.test(this.#head) && beforeAccount.test(last);
  }

  /** The name of a character set, a collation, an engine or a plugin can be written as a string. */
  #isNameOfOption(text: string): boolean {
    const [last, second] = this.#before;
    const option = last === '=' ? second : last;
    if (option === 'engine') return this.#isDefinition && engine.test(text);
    if (option === 'with') return second === 'identified' && loginPlugin.test(text);
    if (option === 'collate') return true;
    const isCharacterSet = /^(?:set|charset|names)$/.test(option);
    return isCharacterSet && characterSet.test(text);
  }
}

function isSizedType(word: string, before: string): boolean {
  return sizedType.test(word) || (typeOrFunction.test(word) && !beforeExpression.test(before));
}
