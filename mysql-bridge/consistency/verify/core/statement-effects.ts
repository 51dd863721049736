import { utf8 } from '../../../../base/bytes.ts';
import { SqlLexer, type SqlToken } from '../../../formats/sql/sql-lexer.ts';

// Finds the columns whose values each server computes itself during a DDL statement. Unlike the
// statement's scope, this errs on the side of naming too little: a difference that nothing explains
// is left to the majority or to an operator.

/** Names are in lower case, and without their schema. */
export interface StatementEffect {
  readonly table: string;
  /** A column that was added or converted. Null: the table was created. */
  readonly column: string | null;
}

/** After ADD, these reserved words begin something other than a column. */
const notColumns =
  'index key unique primary fulltext spatial constraint foreign check partition'.split(' ');
const decoder = new TextDecoder();

export function effectsOf(text: string): readonly StatementEffect[] {
  const tokens = tokensOf(text);
  const [verb, object, name, dot] = tokens;
  if (!is(object, 'table') || is(name, 'if')) return [];
  const nameAt = is(dot, '.') ? 4 : 2;
  const table = nameOf(tokens[nameAt]);
  if (is(verb, 'create')) return [{ table, column: null }];
  if (!is(verb, 'alter')) return [];
  return splitList(tokens.slice(nameAt + 1))
    .flatMap(columnsOf)
    .map((column) => ({ table, column }));
}

/** The columns whose values one clause of ALTER TABLE computes. */
function columnsOf([verb, ...rest]: readonly SqlToken[]): readonly string[] {
  const [first, ...others] = is(rest[0], 'column') ? rest.slice(1) : rest;
  if (is(verb, 'modify')) return [nameOf(first)];
  if (is(verb, 'change')) return [nameOf(others[0])];
  if (!is(verb, 'add')) return [];
  const names = is(first, '(') ? splitList(others).map(([name]) => name) : [first];
  return names.filter((name) => !is(name, ...notColumns)).map(nameOf);
}

/** Splits at the commas that are outside of parentheses. */
function splitList(tokens: readonly SqlToken[]): readonly (readonly SqlToken[])[] {
  const items: SqlToken[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    if (is(token, '(')) depth += 1;
    if (is(token, ')')) depth -= 1;
    if (depth === 0 && is(token, ',')) items.push([]);
    else items.at(-1)?.push(token);
  }
  return items;
}

function tokensOf(text: string): readonly SqlToken[] {
  const bytes = utf8(text);
  const tokens: SqlToken[] = [];
  const lexer = new SqlLexer(({ kind }, start, end) => {
    tokens.push({ kind, text: decoder.decode(bytes.subarray(start, end)).toLowerCase() });
  });
  lexer.push(bytes);
  lexer.end();
  return tokens;
}

/** A quoted token keeps its quotes here, so it equals no keyword. */
function is(token: SqlToken | undefined, ...texts: readonly string[]): boolean {
  return token !== undefined && texts.includes(token.text);
}

function nameOf(token: SqlToken | undefined): string {
  if (token === undefined || token.kind === 'word') return token?.text ?? '';
  const quote = token.text.charAt(0);
  return token.text.slice(1, -1).replaceAll(quote + quote, quote);
}
