import { utf8Collation } from '../replay/statements/logged-sql.ts';
import { loggedTokens } from '../replay/statements/statement-text.ts';

/** An event's status, as `information_schema.EVENTS` names it in MySQL 8.2 and later. */
export type EventStatus = 'ENABLED' | 'DISABLED' | 'REPLICA_SIDE_DISABLED';

export interface EventName {
  readonly schema: string;
  readonly name: string;
}

/** What a `CREATE EVENT` or `ALTER EVENT` did to the name and the status of an event. */
export interface EventStatement {
  readonly before: EventName;
  /** Differs from `before` after `RENAME TO`. */
  readonly after: EventName;
  /** Null when the statement leaves the status as it was. */
  readonly status: EventStatus | null;
}

/** The settings of the session that ran a statement. */
export interface StatementSession {
  readonly schema: string;
  readonly sqlMode: bigint;
}

/**
 * Reads the head of a statement from the binlog, up to the event's body. The server has accepted
 * the statement, so its syntax is right. Null for any other kind of statement.
 */
export function readEventStatement(sql: string, session: StatementSession): EventStatement | null {
  const tokens = new Tokens(sql, session.sqlMode);
  const isCreate = tokens.accept('CREATE');
  if (!isCreate && !tokens.accept('ALTER')) return null;
  if (tokens.accept('DEFINER')) skipDefiner(tokens);
  if (!tokens.accept('EVENT')) return null;
  for (const word of ['IF', 'NOT', 'EXISTS']) tokens.accept(word);
  const before = readName(tokens, session.schema);
  const { renamed, status } = readClauses(tokens, session.schema);
  return { before, after: renamed ?? before, status: status ?? (isCreate ? 'ENABLED' : null) };
}

function readClauses(
  tokens: Tokens,
  currentSchema: string,
): { readonly renamed: EventName | null; readonly status: EventStatus | null } {
  let renamed: EventName | null = null;
  let status: EventStatus | null = null;
  while (!tokens.isAtEnd && !tokens.accept('DO')) {
    if (tokens.accept('RENAME') && tokens.accept('TO')) renamed = readName(tokens, currentSchema);
    else if (tokens.accept('ENABLE')) status = 'ENABLED';
    else if (tokens.accept('DISABLE'))
      status = tokens.accept('ON') ? 'REPLICA_SIDE_DISABLED' : 'DISABLED';
    else tokens.skip();
  }
  return { renamed, status };
}

/** `= user`, `= user@host` or `= CURRENT_USER()`. */
function skipDefiner(tokens: Tokens): void {
  tokens.accept('=');
  tokens.take();
  if (tokens.current === '(' || tokens.current.startsWith('@')) tokens.skip();
}

function readName(tokens: Tokens, currentSchema: string): EventName {
  const first = unquoted(tokens.take());
  if (!tokens.accept('.')) return { schema: currentSchema, name: first };
  return { schema: first, name: unquoted(tokens.take()) };
}

function unquoted(token: string): string {
  const quote = token.charAt(0);
  if (quote !== '`' && quote !== '"') return token;
  return token.slice(1, -1).replaceAll(quote + quote, quote);
}

/** The tokens as they are written. A host or a variable is one token with its `@`. */
function writtenTokens(sql: string, sqlMode: bigint): readonly string[] {
  const bytes = Buffer.from(sql);
  const text = bytes.toString('latin1');
  const written: string[] = [];
  let previousEnd = 0;
  for (const { start, end } of loggedTokens({ text, sqlMode, clientCollation: utf8Collation })) {
    const token = bytes.toString('utf8', start, end);
    const joined = `${written.at(-1) ?? ''}${token}`;
    if (start === previousEnd && hostOrVariable.test(joined)) written.splice(-1, 1, joined);
    else written.push(token);
    previousEnd = end;
  }
  return written;
}

const hostOrVariable = /^@(?:[\w$.]+|([`'"]).*\1)$/s;

class Tokens {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(sql: string, sqlMode: bigint) {
    this.#tokens = writtenTokens(sql, sqlMode);
  }

  /** The next token with its quotes; empty at the end. */
  get current(): string {
    return this.#tokens[this.#at] ?? '';
  }

  get isAtEnd(): boolean {
    return this.current === '';
  }

  take(): string {
    const taken = this.current;
    this.#at += 1;
    return taken;
  }

  /** Takes the next token if it is this keyword or punctuation. */
  accept(expected: string): boolean {
    if (this.current.toUpperCase() !== expected) return false;
    this.take();
    return true;
  }

  /** Skips one token, or everything up to the parenthesis that closes it. */
  skip(): void {
    let depth = 0;
    do {
      const token = this.take();
      if (token === '(') depth += 1;
      if (token === ')') depth -= 1;
    } while (depth > 0 && !this.isAtEnd);
  }
}
