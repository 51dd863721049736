// A REPLACE, and a DELETE with a list of tables, forget an error that their last cascade has
// raised. MySQL then commits the deleted rows without logging them.

/** From this version on, MySQL runs cascades outside InnoDB by default, and sees their errors. */
export const ownCascadesSince = 90_600;
const modifiers = ['low_priority', 'quick', 'ignore'];

/** `words` are those of a statement before its WHERE, with an empty one for each name. */
export function hidesCascadeError([verb, ...words]: readonly string[]): boolean {
  if (verb !== 'delete') return verb === 'replace';
  const at = words.findIndex((word) => !modifiers.includes(word));
  // IGNORE makes the error a warning, and the rows are logged.
  if (words.slice(0, at).includes('ignore')) return false;
  return words[at] !== 'from' || words.includes('using');
}
