import { textReaderOf } from '../../formats/charsets/character-sets.ts';
import { type DdlToken, ddlTokensOf } from '../../formats/sql/statement-tokens.ts';
import { TokenList } from '../../formats/sql/token-list.ts';
import type { Objection } from '../../formats/sql/unrepeatable-ddl.ts';
import type { LoggedSql } from '../replay/statements/logged-sql.ts';
import { loggedTokens } from '../replay/statements/statement-text.ts';
import type { Primary } from './primary.ts';

/** The text of a statement, with two views of the same tokens. */
export interface ReadSql {
  readonly sql: LoggedSql;
  /** Their names are decoded. */
  readonly tokens: readonly DdlToken[];
  readonly list: TokenList;
}

/** A statement that MySQL has logged, and whose session waits for the acknowledgement. */
export interface ReviewedStatement extends ReadSql {
  readonly connectionId: number;
  /** The status variables of its event. */
  readonly status: Uint8Array;
}

/** What a statement needs before it may enter the log. Null: nothing. */
export type ReviewFinding =
  | { readonly kind: 'text'; readonly sql: LoggedSql }
  | { readonly kind: 'zone'; readonly zone: string }
  | { readonly kind: 'invoker'; readonly invoker: Uint8Array }
  | ({ readonly kind: 'objection' } & Objection)
  | null;

/** Asks the primary what the logged text leaves open. */
export type Inquiry = (primary: Primary) => Promise<ReviewFinding>;

export function readSql(sql: LoggedSql): ReadSql {
  const bytes = Buffer.from(sql.text, 'latin1');
  const read = textReaderOf(sql.clientCollation);
  const tokens = ddlTokensOf(loggedTokens(sql), ({ start, end }) =>
    read === null ? bytes.toString('utf8', start, end) : read(bytes, start, end),
  );
  return { sql, tokens, list: new TokenList(tokens) };
}

export function objection(parts: Objection): ReviewFinding {
  return { kind: 'objection', ...parts };
}

/** For a question that is asked of ordinary statements, and is not worth a failover. */
export function optional(inquiry: Inquiry | null): Inquiry | null {
  return inquiry && ((primary) => inquiry(primary).catch(() => null));
}
