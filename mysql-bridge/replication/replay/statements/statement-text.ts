import { encodeText } from '../../../formats/charsets/character-sets.ts';
import { byteClassesOf } from '../../../formats/sql/byte-classes.ts';
import { type SqlDialect, type SqlToken, usualDialect } from '../../../formats/sql/sql-lexer.ts';
import { type NestedToken, nestedTokens } from '../../../formats/sql/statement-tokens.ts';
import { stringEscapes } from '../../../formats/sql/string-escapes.ts';
import { hasMode, type LoggedSql, SqlMode } from './logged-sql.ts';

// Finds and replaces parts of a logged statement. All texts have one character for each byte.

export interface TextEdit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export type LoggedToken = NestedToken;

/** The pattern of a name as MySQL prints it under any SQL mode. */
export const printedName = '(?:(?:`[^`]*`)+|(?:"[^"]*")+|[\\w$]+)';

/** The name that `printedName` matched, as ordinary text. */
export function readPrintedName(printed: string): string {
  const quote = /^[`"]/.exec(printed)?.[0];
  if (quote === undefined) return printed;
  return Buffer.from(printed.slice(1, -1).replaceAll(quote + quote, quote), 'latin1').toString();
}

export function loggedDialect(
  statement: Pick<LoggedSql, 'sqlMode' | 'clientCollation'>,
): SqlDialect {
  return {
    ...usualDialect,
    hasEscapes: !hasMode(statement, SqlMode.noBackslashEscapes),
    hasAnsiQuotes: hasMode(statement, SqlMode.ansiQuotes),
    characterSet: byteClassesOf(statement.clientCollation),
  };
}

export function loggedTokens(
  statement: Pick<LoggedSql, 'text' | 'sqlMode' | 'clientCollation'>,
): readonly LoggedToken[] {
  return nestedTokens(Buffer.from(statement.text, 'latin1'), loggedDialect(statement));
}

/** Whether the token is one of these keywords or punctuation marks, and not quoted. */
export function isToken(token: SqlToken | undefined, ...texts: readonly string[]): boolean {
  return (token?.kind === 'word' || token?.kind === 'mark') && texts.includes(token.text);
}

/** The edits must not overlap. */
export function edited(statement: LoggedSql, changes: readonly TextEdit[]): LoggedSql {
  const edits = changes.toSorted((one, other) => one.start - other.start);
  const parts = edits.map(
    ({ start, text }, at) => statement.text.slice(edits[at - 1]?.end ?? 0, start) + text,
  );
  return { ...statement, text: parts.join('') + statement.text.slice(edits.at(-1)?.end ?? 0) };
}

/** A string literal that has this value under the statement's SQL mode. */
export function stringLiteral(value: string, statement: LoggedSql): string {
  const special = hasMode(statement, SqlMode.noBackslashEscapes) ? /'/g : /['\\]/g;
  return `'${value.replaceAll(special, '$&$&')}'`;
}

/** The value of a string literal, which is given with its quotes. */
export function stringValue(literal: string, statement: Pick<LoggedSql, 'sqlMode'>): string {
  const quote = literal.charAt(0);
  const escaped = hasMode(statement, SqlMode.noBackslashEscapes) ? '' : '|\\\\(.)';
  return literal
    .slice(1, -1)
    .replaceAll(new RegExp(`${quote}{2}${escaped}`, 'gs'), (found) =>
      found.startsWith(quote) ? quote : (stringEscapes[found.slice(1)] ?? found.slice(1)),
    );
}

/** Converts UTF-8 to the client's character set. Null if that set lacks one of the characters. */
export function inClientSet(utf8: string, { clientCollation }: LoggedSql): string | null {
  const text = Buffer.from(utf8, 'latin1').toString();
  if (Buffer.from(text).toString('latin1') !== utf8) return null;
  return encodeText(text, clientCollation)?.toString('latin1') ?? null;
}
