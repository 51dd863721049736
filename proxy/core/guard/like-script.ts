import { quoteName } from '../../../base/quote-name.ts';
import type { Script } from '../own-statements.ts';
import { isInterrupted, type ScriptSteps, withoutAnsiMode } from './script-steps.ts';

// For CREATE TABLE … LIKE a temporary table, MySQL logs the definition without the table's
// character set, so replicas take that of the schema. Where the two differ, the session runs the
// whole definition instead, which MySQL logs as it is.
//
// All texts have one character for each byte, in the character set of the session.

/** The parts of the statement as the client wrote them. */
export interface LikeStatement {
  /** The statement's text from CREATE to the name of the new table. */
  readonly head: string;
  /** The schema of the new table; null for the session's schema. */
  readonly schema: string | null;
  readonly source: string;
}

const temporaryHead = /^CREATE TEMPORARY TABLE .* (?=\(\n)/;
const tableCollation = /^\).*? DEFAULT CHARSET=(\w+)(?: COLLATE=(\w+))?/m;
const comments = / COMMENT[ =](?:'[^']*')+/g;
const schemaCollation = / DEFAULT CHARACTER SET (\w+)(?: COLLATE (\w+))? \*\//;

export function* likeScript({ head, schema, source }: LikeStatement): Script {
  const shown = yield* withoutAnsiMode(`SHOW CREATE TABLE ${source}`);
  if (isInterrupted(shown)) return shown;
  const definition = shown.rows[0]?.[1] ?? '';
  if (!temporaryHead.test(definition)) return null;
  const isInherited = collationIn(definition, tableCollation) === (yield* collationOf(schema));
  if (isInherited || !(yield* isExact(definition))) return yield* withoutAnsiMode(null);
  // LIKE copies neither the counter nor the names of CHECK constraints.
  const copied = definition
    .replace(temporaryHead, '')
    .replace(/^(\).*? ENGINE=\w+) AUTO_INCREMENT=\d+/m, '$1')
    .replaceAll(/^ {2}CONSTRAINT .+? CHECK \(/gm, '  CHECK (');
  const answer = yield `${head} ${copied}`;
  return answer.error === null || isInterrupted(answer) ? answer : null;
}

function* collationOf(schema: string | null): ScriptSteps<string> {
  const name = schema ?? quoteName((yield 'SELECT DATABASE() LIMIT 1').rows[0]?.[0] ?? '');
  return collationIn((yield `SHOW CREATE DATABASE ${name}`).rows[0]?.[1] ?? '', schemaCollation);
}

function collationIn(definition: string, pattern: RegExp): string {
  return pattern.exec(definition)?.slice(1).join() ?? '';
}

/** Whether this session would make exactly the same table from the printed definition. */
function* isExact(definition: string): ScriptSteps<boolean> {
  const { rows } = yield `SELECT @@character_set_client, @@character_set_connection,
    @@character_set_results, @@sql_mode, @@explicit_defaults_for_timestamp
    /*!80030 , @@sql_generate_invisible_primary_key */ LIMIT 1`;
  const [client = '', connection, results, mode = '', hasExplicitDefaults, addsKeys] =
    rows[0] ?? [];
  const isUtf8 = client.startsWith('utf8');
  // Without a character set for results, MySQL sends UTF-8.
  const isOneSet = client === connection && (results === '' ? isUtf8 : results === client);
  const hasBytes = /(?:\b_[a-z\d]+'|\b(?:var)?binary\b).*[\x80-\xff]/.test(definition);
  const doubts = [
    // A character that cannot be printed becomes a question mark. Comments hold no such character.
    (isUtf8 && isOneSet ? definition.replaceAll(comments, '') : definition).includes('?'),
    /[\x80-\xff]/.test(definition) && (!isOneSet || (hasBytes && !isUtf8)),
    definition.includes('\\') && mode.includes('NO_BACKSLASH_ESCAPES'),
    // These character sets print a backslash as a wide character, which escapes nothing.
    client.endsWith('jis') && /\x81\x5f|\xa1\xc0/.test(definition),
    // A FLOAT is rounded to six digits.
    / float .*DEFAULT '-?(?:\.?\d){6}/.test(definition),
    / timestamp\b/.test(definition) && hasExplicitDefaults !== '1',
    addsKeys === '1',
  ];
  return !doubts.includes(true);
}
