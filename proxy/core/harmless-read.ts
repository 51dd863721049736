/**
 * Words of statements that take locks, wait, have effects, or read the server's own state. They
 * count in strings and comments too, so that no SQL mode or character set can hide one. That loses
 * a sample at worst. A digit may precede a word, as the version of a comment does.
 */
const unwanted = wordTest([
  'into',
  'update',
  'delete',
  'sleep',
  'benchmark',
  'load_file',
  '(?:get|release|is_free|is_used)_lock',
  'release_all_locks',
  '(?:source|master)_pos_wait',
  'wait_(?:for|until)_\\w+',
  '(?:service|version_tokens)_\\w*lock\\w*',
  'set_var',
  'max_execution_time',
  'resource_group',
  '(?:information|performance)_schema',
  '(?:mysql|sys)[`"\\s]*\\.',
]);
const share = wordTest(['share']);
const lockingClause = wordTest(['for', 'mode']);
const systemSchema = /^(?:information_schema|performance_schema|mysql|sys)$/i;

/**
 * Whether a query is worth repeating on a replica, and harmless there. Text cannot show what a view
 * or a stored function does, so the replica also gives the query no privilege but SELECT.
 */
export function isHarmlessRead(sql: string, schema: string): boolean {
  if (systemSchema.test(schema) || unwanted.test(sql)) return false;
  return !(share.test(sql) && lockingClause.test(sql));
}

function wordTest(words: readonly string[]): RegExp {
  return new RegExp(`(?<![a-z_])(?:${words.join('|')})(?:(?<=\\.)|(?![a-z_]))`, 'i');
}
