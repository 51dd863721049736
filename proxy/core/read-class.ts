import type { StatementKind } from './statement-kind.ts';

/** What a statement means for the warming of replicas. `none` reads no table of an application. */
export type ReadClass = 'repeatable' | 'unrepeatable' | 'none';

const waitingFunctions = [
  'sleep',
  'benchmark',
  '(?:get|release|is_free|is_used)_lock',
  'release_all_locks',
  '(?:source|master)_pos_wait',
  'wait_(?:for|until)_\\w+',
  '(?:service|version_tokens)_\\w*lock\\w*',
];
/** With their results, the same text would find other rows in another session. */
const sessionFunctions = [
  'last_insert_id',
  'found_rows',
  'row_count',
  'connection_id',
  '(?:current|session|system)_user',
  'current_role',
  'user(?=\\s*\\(\\s*\\))',
];
const systemSchemas = ['(?:information|performance)_schema', '(?:mysql|sys)[`"\\s]*\\.'];
const frequentFunctions = 'now|database|schema|version|uuid|(?:unix|utc|current)_timestamp';

/**
 * Words of statements that take locks, wait, have effects, or read the state of the server or the
 * session. They count in strings and comments too, so that no SQL mode or character set can hide
 * one. That loses a sample at worst. A digit may precede a word, as the version of a comment does.
 */
const unwanted = wordTest([
  'into',
  'update',
  'delete',
  'load_file',
  'set_var',
  'max_execution_time',
  'resource_group',
  ...waitingFunctions,
  ...sessionFunctions,
  ...systemSchemas,
]);
const systemTable = wordTest(systemSchemas);
const share = wordTest(['share']);
const lockingClause = wordTest(['for', 'mode']);
const systemSchema = /^(?:information_schema|performance_schema|mysql|sys)$/i;
const fromClause = /\bfrom\b/i;
const variable = /@/;
const innerQuery = /\b(?:select|join)\b/i;
const anyQuery = /\b(?:select|call|execute|handler)\b/i;
/** These name privileges or store a query, but run none. */
const definition = /^\s*(?:grant|revoke|alter|create(?!\s+(?:temporary\s+)?table\b))\b/i;
/** Comments, and the marks around the text of a comment that MySQL executes. */
const comments = /\/\*!\d*|\/\*.*?(?:\*\/|$)|\*\/|(?:--\s|#)[^\n]*/gs;
/** A table, or a call of what may be a stored function. */
const tableOrCall = new RegExp(
  `\\b(?:from\\b|table\\b|(?!(?:${[...waitingFunctions, ...sessionFunctions, frequentFunctions].join('|')})\\b)\\w+\`?\\()`,
  'i',
);
const strings = /'(?:[^'\\]|\\.)*(?:'|$)|"(?:[^"\\]|\\.)*(?:"|$)/gs;

/**
 * A `repeatable` query is worth repeating on a replica, and harmless there. Text cannot show what a
 * view or a stored function does, so the replica also gives the query no privilege but SELECT.
 * Several statements in one command have the kind `other`.
 */
export function classifyRead(sql: string, kind: StatementKind, schema: string): ReadClass {
  // The kind `locking-read` is only a suspicion, for which a word in a string is enough.
  const isQuery = kind === 'table-read' || (kind === 'locking-read' && fromClause.test(sql));
  if (isQuery && isRepeatable(sql, schema)) return 'repeatable';
  const readsTables = isQuery || mayReadTables(sql, kind);
  return readsTables && !systemTable.test(sql) ? 'unrepeatable' : 'none';
}

function isRepeatable(sql: string, schema: string): boolean {
  if (systemSchema.test(schema) || unwanted.test(sql)) return false;
  return !(share.test(sql) && lockingClause.test(sql)) && !hasOutsideStrings(sql, variable);
}

/** Replication loads the pages that a write changes, but not those of a query inside it. */
function mayReadTables(sql: string, kind: StatementKind): boolean {
  if (kind === 'write') return hasOutsideStrings(sql, innerQuery);
  if (kind === 'other')
    return hasOutsideStrings(sql, anyQuery) && !definition.test(sql.replace(comments, ' '));
  return hasOutsideStrings(sql, tableOrCall);
}

/** An unusual SQL mode can mislead this test, so nothing that could do harm may rest on it. */
function hasOutsideStrings(sql: string, pattern: RegExp): boolean {
  return pattern.test(sql) && pattern.test(sql.replace(strings, ' '));
}

function wordTest(words: readonly string[]): RegExp {
  return new RegExp(`(?<![a-z_])(?:${words.join('|')})(?:(?<=\\.)|(?![a-z_]))`, 'i');
}
