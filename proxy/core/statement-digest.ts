import { utf8 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import {
  type SqlDialect,
  SqlLexer,
  type SqlToken,
  usualDialect,
} from '../../mysql-bridge/formats/sql/sql-lexer.ts';

/** Only this much of a statement is read. Statements that differ later get the same digest. */
const textBytesMax = 16 * 1024;
const tokensMax = 1000;
const digestLengthMax = 500;
/** Statements that only begin or end a transaction are never blamed for a crash. */
const neverNamed: readonly string[] = ['commit', 'rollback', 'begin', 'start', 'release'];

/**
 * Returns a statement without its literal values, like MySQL's DIGEST_TEXT. Returns null for an
 * empty statement, and for a command that only begins or ends a transaction.
 */
export function statementDigest(text: Uint8Array, dialect: Partial<SqlDialect>): string | null {
  const words: string[] = [];
  const lexer = new SqlLexer((token) => {
    if (words.length < tokensMax) add(words, wordOf(token));
  });
  lexer.dialect = { ...usualDialect, ...dialect };
  lexer.push(text.subarray(0, textBytesMax));
  lexer.end();
  const verbs = words.filter((word, at) => word !== ';' && (words[at - 1] ?? ';') === ';');
  if (verbs.every((verb) => neverNamed.includes(verb))) return null;
  const digest = words.join(' ');
  if (digest.length <= digestLengthMax) return digest;
  return `${digest.slice(0, digestLengthMax)}… ${crc32(utf8(digest)).toString(16)}`;
}

/** Collapses lists of values and of rows, because their length varies between executions. */
function add(words: string[], word: string): void {
  const isListed = word === '?' && words.at(-1) === ',' && words.at(-2) === '?';
  if (isListed) words.pop();
  else words.push(word);
  if (words.slice(-7).join('') === '(?),(?)') words.length -= 4;
}

function wordOf({ kind, text }: SqlToken): string {
  if (kind === 'name') return `\`${text}\``;
  if (kind === 'text' || kind === 'either') return '?';
  return kind === 'word' && /^\d/.test(text) ? '?' : text;
}
