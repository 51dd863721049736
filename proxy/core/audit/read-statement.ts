import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import type { ReadingDoubt } from './redacted-text.ts';
import { doubtfulVariables, type Reading, type ReadingEffect } from './session-reading.ts';

/** The forms of a statement that are safe to record. Each has one character for each byte. */
export interface StatementTexts {
  readonly parsed: string;
  /** See `RedactedText.cautiousText`. */
  readonly unparsed: string;
  /** After a syntax error any word may be part of a secret, so this has only the verb. */
  readonly malformed: string;
  /** See `RedactedText` for both. The other forms are safe only once `asRead` has checked these. */
  readonly doubts: readonly ReadingDoubt[];
  readonly mayLackName?: boolean;
}

/** What a statement means for the records of later statements. */
export type SessionChange =
  | { readonly kind: 'use'; readonly schema: string }
  | { readonly kind: 'execute' | 'deallocate'; readonly name: string }
  | {
      readonly kind: 'prepare';
      readonly name: string;
      /** Null as long as the text is not known. */
      statement: ReadStatement | null;
      /** The user variable that has the text, if any. */
      readonly variable: string | null;
    };

export interface ReadStatement extends ReadingEffect {
  /** The first keyword; empty if there is none. */
  readonly verb: string;
  readonly isChange: boolean;
  /** Null for a statement that is not recorded. */
  readonly texts: StatementTexts | null;
  /** The server runs something that `texts` does not show. */
  readonly isUnread: boolean;
  /** `texts` has only the beginning of the statement. */
  readonly isPartial: boolean;
  readonly effect: SessionChange | null;
  /** The dialect that the statement was assumed to have. */
  readonly dialect: SqlDialect;
  /** How many statements in a row this one stands for. It is 1 if there is a text or an effect. */
  count: number;
}

/** What a statement takes besides its text. */
const statementLength = 100;

/** A statement that is known to change nothing. */
export function unrecorded(dialect: SqlDialect): ReadStatement {
  const flags = { isChange: false, isUnread: false, isPartial: false };
  return { verb: '', ...flags, texts: null, effect: null, assigns: [], dialect, count: 1 };
}

/** A statement that is recorded with this text, whatever becomes of it. */
export function withText(text: string, dialect: SqlDialect): ReadStatement {
  const texts = { parsed: text, unparsed: text, malformed: text, doubts: [] };
  return { ...unrecorded(dialect), texts };
}

/** Cuts the statement at the first place where a server with this reading may read it otherwise. */
export function asRead(statement: ReadStatement, reading: Reading): ReadStatement {
  const { dialect, effect, texts } = statement;
  if (texts === null || texts.doubts.length === 0) return statement;
  const variables = doubtfulVariables(reading, dialect);
  const doubt = texts.doubts.find(({ variable }) => variables.includes(variable));
  if (doubt === undefined) return { ...statement, texts: { ...texts, doubts: [] } };
  return {
    ...statement,
    texts: { ...texts, parsed: doubt.text, unparsed: doubt.text, doubts: [] },
    isPartial: true,
    effect: effect?.kind === 'prepare' ? { ...effect, statement: null } : effect,
  };
}

/** Adds the text of the variable to `PREPARE name FROM @variable`, if that text is known. */
export function withVariableText(statement: ReadStatement, reading: Reading): ReadStatement {
  const { effect, texts } = statement;
  if (texts === null || effect?.kind !== 'prepare' || !effect.variable || !effect.statement)
    return statement;
  const inner = asRead(effect.statement, reading);
  const parsed = `${texts.parsed}: ${inner.texts?.parsed}`;
  return { ...statement, texts: { ...texts, parsed }, isPartial: inner.isPartial };
}

/** About how many bytes of memory a statement takes. */
export function sizeOf({ effect, texts }: ReadStatement): number {
  const inner = effect?.kind === 'prepare' && effect.statement ? sizeOf(effect.statement) : 0;
  const beginnings = texts?.doubts.reduce((sum, { text }) => sum + text.length, 0) ?? 0;
  return statementLength + (texts?.parsed.length ?? 0) + beginnings + inner;
}
