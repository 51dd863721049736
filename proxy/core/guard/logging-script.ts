import { hasTableOptions } from '../../../mysql-bridge/formats/sql/table-elements.ts';
import type { Script } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import { isInterrupted, refusedAnswer, withoutAnsiMode } from './script-steps.ts';
import type { Statement } from './statement.ts';
import type { WrittenText } from './text-edits.ts';

// For some forms of CREATE TABLE, MySQL logs a text of its own that lacks a part of the table. The
// leader adds what it can find out. These scripts avoid the rest, which it would have to roll back.

const doubtfulMembers =
  /^ {2}\S.* (?:enum|set)\('.*\?.*'\)(?! CHARACTER SET (?!utf8mb4|utf16|utf32|gb18030))/m;

const membersRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'CREATE TABLE … LIKE a temporary table with ? or an emoji in an ENUM or SET',
  reason: 'MySQL logs a question mark for both',
  instead: 'write out the definition',
});

/** Null for a statement that needs no script. A prepared statement starts its script many times. */
export function loggingScriptOf(statement: Statement, written: WrittenText): (() => Script) | null {
  if (statement.word(0) !== 'create' || statement.word(1) !== 'table') return null;
  const sourceAt = likeSourceOf(statement);
  if (sourceAt !== null) return () => likeScript(written(sourceAt, statement.afterName(sourceAt)));
  return mayLoseOptions(statement) ? () => withoutAnsiMode(null) : null;
}

/** Whether the SQL mode may be ANSI, under which MySQL prints no options of a table. */
export function mayLoseOptions(statement: Statement): boolean {
  if (statement.word(0) !== 'create' || statement.word(1) !== 'table') return false;
  const hasOptions = likeSourceOf(statement) !== null || hasTableOptions(statement);
  return hasOptions && statement.context.dialect.hasAnsiQuotes;
}

/** The token index at which the name after LIKE begins. */
function likeSourceOf(statement: Statement): number | null {
  const { afterObject } = statement;
  const at = afterObject + (statement.mark(afterObject) === '(' ? 1 : 0);
  return statement.word(at) === 'like' ? at + 1 : null;
}

function* likeScript(source: string): Script {
  const shown = yield `SHOW CREATE TABLE ${source}`;
  if (isInterrupted(shown)) return shown;
  const definition = shown.rows[0]?.[1] ?? '';
  if (!definition.startsWith('CREATE TEMPORARY TABLE')) return null;
  if (doubtfulMembers.test(definition)) return refusedAnswer(membersRefusal);
  return yield* withoutAnsiMode(null);
}
