import { isPair } from '../../../mysql-bridge/formats/sql/byte-classes.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { engineConversion, preparedEngineRewrites } from './engine-rewrites.ts';
import { type Refusal, refuse } from './refusal.ts';
import { settingRewrites } from './setting-rewrites.ts';
import type { Statement } from './statement.ts';
import type { Rewrite } from './text-edits.ts';

// Chooses the tokens of a statement that are replaced before it reaches the server.

const patternEscape = /\\[_%\\]/g;

export function rewritesOf(statement: Statement): readonly Rewrite[] {
  const verb = statement.word(0);
  if (verb === 'grant' || verb === 'revoke') return literalDatabase(statement);
  if (verb === 'set') return settingRewrites(statement);
  if (verb === 'prepare') return preparedEngineRewrites(statement);
  return engineConversion(statement)?.rewrites ?? [];
}

/** A GRANT on a pattern would succeed, and give access to nothing. */
export function grantRefusal(statement: Statement): Refusal | null {
  const name = statement.name(databaseAt(statement));
  const plain = masked(name, statement.context.dialect).replaceAll(patternEscape, '');
  if (!plain.includes('%')) return null;
  return refuse('PROXY_STATEMENT_REFUSED', {
    what: 'GRANT on a pattern of database names',
    reason: 'it would have no effect, because the servers run with partial_revokes',
    instead: 'grant on each database by name, or on *.*; write \\% for a percent sign in a name',
  });
}

/**
 * `partial_revokes` keeps accounts out of the schema `mysql`. It also makes the database name in a
 * GRANT literal, so `x\_dev` would name a database with a backslash.
 */
function literalDatabase(statement: Statement): readonly Rewrite[] {
  const at = databaseAt(statement);
  const { dialect } = statement.context;
  if (unescaped(statement.name(at), dialect) === statement.name(at)) return [];
  const otherwise = refuse('PROXY_STATEMENT_REFUSED', {
    what: 'a backslash in the database name of this GRANT or REVOKE',
    reason: 'it would be taken literally in a string or in a command above 16 KiB',
    instead: 'leave the backslash out, or send the statement by itself',
  });
  return [{ at, write: (written) => unescaped(written, dialect), otherwise }];
}

/** The token index of `name` in `ON name.*`; -1 if the statement has another form. */
function databaseAt(statement: Statement): number {
  const at = statement.after(statement.find(1, 'on') + 1, 'table');
  return statement.mark(at + 1) === '.' && statement.mark(at + 2) === '*' ? at : -1;
}

function unescaped(name: string, dialect: SqlDialect): string {
  const escapes = [...masked(name, dialect).matchAll(patternEscape)].map(({ index }) => index);
  return [...name].filter((_, at) => !escapes.includes(at)).join('');
}

/** Replaces the second bytes of characters, which can look like a backslash. */
function masked(name: string, { characterSet }: SqlDialect): string {
  if (characterSet === null) return name;
  let result = '';
  for (const character of name) {
    const isSecond = isPair(
      characterSet,
      result.charCodeAt(result.length - 1),
      character.charCodeAt(0),
    );
    result += isSecond ? 'x' : character;
  }
  return result;
}
