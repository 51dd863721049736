import { fromLatin1, fromUtf8 } from '../../base/bytes.ts';
import { tokensOf } from '../../mysql-bridge/formats/sql/sql-lexer.ts';

/**
 * The kind of a statement, by its first word. An unrecognised statement is `other`, which all
 * callers treat most conservatively.
 */
export type StatementKind =
  | 'begin'
  | 'commit'
  | 'rollback'
  /** A query with a FROM clause and without locks. The first one takes a transaction's snapshot. */
  | 'table-read'
  | 'read'
  | 'locking-read'
  /** INSERT, UPDATE, DELETE or REPLACE. */
  | 'write'
  | 'savepoint'
  | 'set'
  /** The SQL statement PREPARE. */
  | 'prepare'
  /** A command that runs no SQL. */
  | 'none'
  | 'other';

/** Matches the first word after what no setting affects: blanks, brackets and plain comments. */
const firstWord = /^(?:[\s(]|\/\*[^!+*][^*]*\*\/)*([a-z]+)/i;
const wordBytesMax = 256;
const kinds: ReadonlyMap<string, StatementKind> = new Map([
  ['begin', 'begin'],
  ['start', 'begin'],
  ['commit', 'commit'],
  ['rollback', 'rollback'],
  ['select', 'read'],
  ['with', 'read'],
  ['table', 'read'],
  ['values', 'read'],
  ['insert', 'write'],
  ['update', 'write'],
  ['delete', 'write'],
  ['replace', 'write'],
  ['savepoint', 'savepoint'],
  ['release', 'savepoint'],
  ['set', 'set'],
  ['prepare', 'prepare'],
]);
/** These words count in strings too, which costs a quorum round at worst. */
const locking = /\b(?:update|delete|share|get_lock|is_free_lock|is_used_lock)\b/i;
const fromClause = /\bfrom\b/i;

/** `isWhole`: the text is the whole statement, not only its beginning. */
export function kindOf(text: Uint8Array, isWhole: boolean): StatementKind {
  const head = fromUtf8(text.subarray(0, wordBytesMax));
  const [begin = '', word = ''] = firstWord.exec(head) ?? [];
  const kind = kinds.get(word.toLowerCase()) ?? 'other';
  if (kind === 'rollback' && begin.length < text.length) return kindOfRollback(text, isWhole);
  if (kind !== 'read') return kind;
  const sql = text.length > wordBytesMax ? fromUtf8(text) : head;
  if (!isWhole || locking.test(sql)) return 'locking-read';
  return fromClause.test(sql) ? 'table-read' : 'read';
}

/** The server decides what a versioned comment is, and the character set what other bytes are. */
function kindOfRollback(text: Uint8Array, isWhole: boolean): StatementKind {
  const sql = fromLatin1(text.subarray(0, wordBytesMax));
  const [, second, third] = tokensOf(sql).map((token) => token.text);
  const isClear = !/\/\*!|[\x80-\xff]/.test(sql);
  const next = second === 'work' ? third : second;
  if (next === 'to' && !sql.includes('/*!')) return 'savepoint';
  return isClear && isWhole && text.length <= wordBytesMax ? 'rollback' : 'other';
}
