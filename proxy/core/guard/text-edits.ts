import type { Refusal } from './refusal.ts';
import type { Statement } from './statement.ts';

// Replaces parts of a command. All texts have one character for each byte.

export interface Rewrite {
  /** The index of the token. */
  readonly at: number;
  /** The index of an earlier token, if the text from there on is replaced too. */
  readonly from?: number;
  /** Gives the new text for the token as it was written. */
  readonly write: (written: string) => string;
  /** The refusal if the token cannot be replaced; null if the statement may pass unchanged. */
  readonly otherwise: Refusal | null;
}

/** The offsets of a token in the text of its command, quotes included. */
export interface TokenSpan {
  readonly start: number;
  readonly end: number;
}

/** A statement, and the offsets of its tokens. */
export interface PlacedStatement {
  readonly statement: Statement;
  readonly spans: readonly TokenSpan[];
}

export type PlacedRewrite = TokenSpan & Pick<Rewrite, 'write'>;

/** Gives the client's text of the tokens from `from` up to, but not including, `to` or the end. */
export type WrittenText = (from: number, to?: number) => string;

/** Replaces the tokens one by one, because a versioned comment may begin or end between them. */
export function replacing(
  { first, last }: { readonly first: number; readonly last: number },
  text: string,
  otherwise: Refusal | null = null,
): readonly Rewrite[] {
  return Array.from({ length: last - first + 1 }, (_, index) => ({
    at: first + index,
    write: () => (index === 0 ? text : ''),
    otherwise,
  }));
}

/** Returns the refusal that applies if these rewrites cannot be made. */
export function refusalWithout(rewrites: readonly Rewrite[]): Refusal | null {
  return rewrites.find(({ otherwise }) => otherwise !== null)?.otherwise ?? null;
}

/** The result is in the order of the text. */
export function placed(
  rewrites: readonly Rewrite[],
  spans: readonly TokenSpan[],
): readonly PlacedRewrite[] {
  return rewrites
    .toSorted((one, other) => one.at - other.at)
    .flatMap(({ at, from = at, write }) => {
      const [first, last] = [spans[from], spans[at]];
      return first && last ? [{ start: first.start, end: last.end, write }] : [];
    });
}

export function rewritten(sql: string, rewrites: readonly PlacedRewrite[]): string {
  const parts = rewrites.map(
    ({ start, end, write }, index) =>
      sql.slice(rewrites[index - 1]?.end ?? 0, start) + write(sql.slice(start, end)),
  );
  return parts.join('') + sql.slice(rewrites.at(-1)?.end ?? 0);
}

/** Comments between the tokens are left out, because a part of one would not be valid SQL. */
export function writtenTextOf(sql: string, spans: readonly TokenSpan[]): WrittenText {
  const written = ({ start, end }: TokenSpan, at: number, all: readonly TokenSpan[]): string =>
    ((all[at - 1]?.end ?? start) < start ? ' ' : '') + sql.slice(start, end);
  return (from, to) => spans.slice(from, to).map(written).join('');
}
