import type { SqlDialect, SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { Refusal } from './refusal.ts';

/** What of a session decides how its statements are judged. */
export interface GuardContext {
  readonly access: 'read-write' | 'read-only';
  /** The schema that names without one mean, in lower case; empty when there is none. */
  readonly schema: string;
  readonly dialect: SqlDialect;
  /** The `mysql.options` that are equal on all nodes, by MySQL's names. */
  readonly serverSettings?: Readonly<Record<string, string>> | undefined;
  /** Accounts of the nodes themselves. */
  readonly reservedUsers: readonly string[];
  /** The user of the session; null if that is the administrator. */
  readonly ordinaryUser?: (() => string | null) | undefined;
  /** A file of mysqldump is being loaded. */
  readonly isLoadingDump: boolean;
  /** The user variables that matter to a rule, by name. The rule for SET keeps them up to date. */
  readonly variables: Map<string, NotedVariable>;
}

export interface NotedVariable {
  /** The variable holds SQL that must not be prepared. */
  readonly refusal?: Refusal;
  /** It holds the value of this restricted setting. */
  readonly savedSetting?: string;
}

export interface TableReference {
  readonly schema: string;
  readonly table: string;
}

/** The words between CREATE, ALTER or DROP and the kind of object. Two of them take a value. */
const modifiers = [
  'aggregate',
  'algorithm',
  'definer',
  'duality',
  'fulltext',
  'invoker',
  'json',
  'or',
  'relational',
  'replace',
  'security',
  'spatial',
  'sql',
  'temporary',
  'undo',
  'unique',
];

/**
 * One statement, read by its tokens. Places are indices into them; past the end there is nothing,
 * which is no word.
 */
export class Statement {
  readonly tokens: readonly SqlToken[];
  readonly context: GuardContext;

  constructor(tokens: readonly SqlToken[], context: GuardContext) {
    this.tokens = tokens;
    this.context = context;
  }

  /** The place of the word that says what is created, altered or dropped. */
  get kindAt(): number {
    let at = this.behind(1, ...modifiers);
    while (this.mark(at) === '=') at = this.behind(this.#behindValue(at + 1), ...modifiers);
    return at;
  }

  /** That word, such as `table`. */
  get kind(): string {
    return this.word(this.kindAt);
  }

  /** The place after the name of the object that is created, altered or dropped. */
  get behindObject(): number {
    return this.behindName(this.behind(this.kindAt + 1, 'if', 'not', 'exists'));
  }

  /** Skips the value of ALGORITHM or DEFINER: a word, `CURRENT_USER()`, or `user@host`. */
  #behindValue(at: number): number {
    if (this.mark(at + 1) === '(') return at + 3;
    if (this.mark(at + 1) !== '@') return at + 1;
    let behind = at + 3;
    while (this.mark(behind) === '.') behind += 2;
    return behind;
  }

  /** The place after the name that begins at `at`, with or without a schema. */
  behindName(at: number): number {
    return at + (this.mark(at + 1) === '.' ? 3 : 1);
  }

  /** The place after the bracket that closes the one at `from`. */
  behindBrackets(from: number): number {
    let depth = 0;
    for (let at = from; at < this.tokens.length; at += 1) {
      if (this.mark(at) === '(') depth += 1;
      else if (this.mark(at) === ')') depth -= 1;
      if (depth === 0) return at + 1;
    }
    return this.tokens.length;
  }

  /** The keyword, number or bare name there; empty for anything else. */
  word(at: number): string {
    const token = this.tokens[at];
    return token?.kind === 'word' ? token.text : '';
  }

  mark(at: number): string {
    const token = this.tokens[at];
    return token?.kind === 'mark' ? token.text : '';
  }

  /** A name however it is written, accounts included; empty for a mark. */
  name(at: number): string {
    const token = this.tokens[at];
    return token === undefined || token.kind === 'mark' ? '' : token.text;
  }

  /** The place behind all words from here on that are among these. */
  behind(at: number, ...words: readonly string[]): number {
    let next = at;
    while (words.includes(this.word(next))) next += 1;
    return next;
  }

  /**
   * The first place from here on with one of these keywords, outside of brackets; the end when
   * there is none. A word after `.` or `@` is a name.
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

  table(at: number): TableReference {
    const first = this.name(at).toLowerCase();
    if (this.mark(at + 1) !== '.') return { schema: this.context.schema, table: first };
    return { schema: first, table: this.name(at + 2).toLowerCase() };
  }

  /** Names between two places that begin a list, follow a comma of it, or one of these words. */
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
