import { isPair } from './byte-classes.ts';
import type { SqlDialect, SqlToken } from './sql-lexer.ts';

/** The value of a backslash and this character in a string. Any other one stands for itself. */
export const stringEscapes: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  n: '\n',
  r: '\r',
  t: '\t',
  Z: '\x1a',
  _: '\\_',
  '%': '\\%',
};

/** The value of a token. The lexer has already made one quote of each doubled one. */
export function unquoted({ kind, text }: SqlToken, dialect: SqlDialect): string {
  const { characterSet, hasAnsiQuotes, hasEscapes } = dialect;
  const isString = kind === 'text' || (kind === 'either' && !hasAnsiQuotes);
  if (!isString || !hasEscapes || !text.includes('\\')) return text;
  let value = '';
  for (let at = 0; at < text.length; at += 1) {
    const [first, next] = [text.charAt(at), text.charAt(at + 1)];
    if (characterSet && isPair(characterSet, text.charCodeAt(at), text.charCodeAt(at + 1))) {
      value += first + next;
      at += 1;
    } else if (first === '\\') {
      value += stringEscapes[next] ?? next;
      at += 1;
    } else value += first;
  }
  return value;
}
