import { fromUtf8 } from '../../base/bytes.ts';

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

/** Matches the first words after blanks, brackets and non-executable comments. */
const firstWords = /^(?:[\s(]|\/\*[^!+*][^*]*\*\/)*([a-z]+)((?:\s+work)?\s+to\b)?/i;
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
  ['rollback to', 'savepoint'],
  ['set', 'set'],
  ['prepare', 'prepare'],
]);
/** These words count in strings too, which costs a quorum round at worst. */
const locking = /\b(?:update|delete|share|get_lock|is_free_lock|is_used_lock)\b/i;
const fromClause = /\bfrom\b/i;

/** `isWhole`: the text is the whole statement, not only its beginning. */
export function kindOf(text: Uint8Array, isWhole: boolean): StatementKind {
  const head = fromUtf8(text.subarray(0, wordBytesMax));
  const [, word = '', to] = firstWords.exec(head) ?? [];
  const kind = kinds.get(word.toLowerCase() + (to === undefined ? '' : ' to')) ?? 'other';
  if (kind !== 'read') return kind;
  const sql = text.length > wordBytesMax ? fromUtf8(text) : head;
  if (!isWhole || locking.test(sql)) return 'locking-read';
  return fromClause.test(sql) ? 'table-read' : 'read';
}
