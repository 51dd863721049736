import { isWord, objectAt } from '../sql/ddl-objects.ts';
import type { DdlToken } from '../sql/statement-tokens.ts';
import type { TableName } from '../sql/table-sql.ts';

// Helpers for a run of tokens. Its first token sets the level of parentheses that counts.

export type Tokens = readonly DdlToken[];

/** The index of the first of these words outside of parentheses; -1 if there is none. */
export function findWord(tokens: Tokens, ...words: readonly string[]): number {
  return tokens.findIndex((token) => token.depth === tokens[0]?.depth && isWord(token, ...words));
}

export function hasWord(tokens: Tokens, ...words: readonly string[]): boolean {
  return findWord(tokens, ...words) !== -1;
}

/** The tokens before the first of these words outside of parentheses. */
export function upTo(tokens: Tokens, ...words: readonly string[]): Tokens {
  const at = findWord(tokens, ...words);
  return at === -1 ? tokens : tokens.slice(0, at);
}

/** The tokens after the first of these words outside of parentheses; none if it is missing. */
export function behind(tokens: Tokens, ...words: readonly string[]): Tokens {
  const at = findWord(tokens, ...words);
  return at === -1 ? [] : tokens.slice(at + 1);
}

/** The tokens after any of these words at the start. */
export function without(tokens: Tokens, ...words: readonly string[]): Tokens {
  const at = tokens.findIndex((token) => !isWord(token, ...words));
  return at === -1 ? [] : tokens.slice(at);
}

/** The tokens in the first pair of parentheses. */
export function inParentheses(tokens: Tokens): Tokens {
  const inner = behind(tokens, '(');
  const end = inner.findIndex(({ depth }) => depth === tokens[0]?.depth);
  return end === -1 ? inner : inner.slice(0, end);
}

/** Splits at a punctuation mark outside of parentheses. */
export function split(tokens: Tokens, mark: ',' | ';'): readonly Tokens[] {
  const items: DdlToken[][] = [[]];
  for (const token of tokens) {
    const isEnd = token.kind === 'mark' && token.text === mark && token.depth === tokens[0]?.depth;
    if (isEnd) items.push([]);
    else items.at(-1)?.push(token);
  }
  return items.filter((item) => item.length > 0);
}

/** A word, or a quoted name. */
export function isName(token: DdlToken | undefined): boolean {
  return token !== undefined && token.kind !== 'mark' && token.kind !== 'text';
}

export function lowerName(token: DdlToken | undefined): string {
  return token?.name.toLowerCase() ?? '';
}

/** The name that begins at this index. `schema` applies unless it has its own. */
export function nameAt(tokens: Tokens, at: number, schema: string): TableName {
  const object = objectAt(tokens, at, schema);
  return { schema: object.schema, name: object.table };
}
