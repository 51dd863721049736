import { utf8 } from '../../base/bytes.ts';
import { crc32 } from '../../base/crc32.ts';
import { SqlLexer, type SqlToken } from '../../mysql-bridge/formats/sql/sql-lexer.ts';

/** What is read of a statement: two that differ further on are taken for one. */
const textBytesMax = 16 * 1024;
const tokensMax = 1000;
const digestLengthMax = 500;
/** The end of a transaction is never to blame for what was in it, nor is what only begins one. */
const neverNamed: readonly string[] = ['commit', 'rollback', 'begin', 'start', 'release'];

/**
 * A statement without its values: the same for all that an application makes of one template, as
 * MySQL's DIGEST_TEXT is. Null for what ends or begins a transaction, and for nothing at all.
 */
export function statementDigest(
  text: Uint8Array,
  options: { readonly hasEscapes: boolean },
): string | null {
  const words: string[] = [];
  const lexer = new SqlLexer((token) => {
    if (words.length < tokensMax) add(words, wordOf(token));
  });
  lexer.hasEscapes = options.hasEscapes;
  lexer.push(text.subarray(0, textBytesMax));
  lexer.end();
  const first = words.find((word) => word !== ';');
  if (first === undefined || neverNamed.includes(first)) return null;
  const digest = words.join(' ');
  if (digest.length <= digestLengthMax) return digest;
  return `${digest.slice(0, digestLengthMax)}… ${crc32(utf8(digest)).toString(16)}`;
}

/**
 * A list of values is one value, and rows of them are one row: an INSERT has as many as there are
 * just now.
 */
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
