import type { ReplicatedStatement } from '../../../formats/binlog/statement-events.ts';
import { routineKinds } from '../../../formats/sql/object-kinds.ts';
import { accountMentionsOf } from './account-mentions.ts';
import {
  allMentions,
  isEmptyMentions,
  joinMentions,
  type Mentions,
  namesOf,
  noMentions,
  wordsOf,
} from './mentions.ts';

/** What must be compared after some statements. */
export interface StatementScope {
  readonly definitions: Mentions;
  /** Tables in which every server may have computed values by itself, if it has rewritten them. */
  readonly rows: Mentions;
  /** Tables whose rows are compared whether or not they were rewritten. */
  readonly allRows: Mentions;
  /** Old and new names of tables that may have been renamed. */
  readonly renames: Mentions;
  /** It is `FLUSH PRIVILEGES`. `StatementLog` clears this if it may load newly written rows. */
  readonly isReload?: boolean;
}

/** For statements that are no longer in the log. */
export const wholeScope: StatementScope = {
  definitions: allMentions,
  rows: allMentions,
  allRows: allMentions,
  renames: noMentions,
};

/** Creating or dropping a routine grants or revokes privileges on it. */
const accountWords = ['user', 'role', 'grant', 'revoke', 'password', ...routineKinds];
/** These may rebuild a table, which computes its stored generated columns again. */
const rebuildWords = ['alter', 'optimize', 'repair'];
const reloadForm = /^\s*FLUSH\s+PRIVILEGES\b/i;

const namePart = '(?:`(?:[^`]|``)+`|"(?:[^"]|"")+"|[\\w$\\u0080-\\uffff]+)';
const plainTarget = new RegExp(
  `^\\s*(?:ALTER|CREATE)\\s+TABLE\\s+(?:IF NOT EXISTS )?(${namePart}(?:\\s*\\.\\s*${namePart})?)\\s+(?=[a-z(])`,
  'i',
);

export function scopeOf(statement: ReplicatedStatement): StatementScope {
  const { schema, text, hasUndecoded, isCut } = statement;
  // The number of a versioned comment may stand directly in front of a name.
  const plain = text.replaceAll(/\/\*!\d{5,6}/g, ' ');
  const words = wordsOf(plain);
  const names = [...namesOf(plain), schema];
  const has = (...some: readonly string[]): boolean => some.some((word) => words.includes(word));
  const mentionsOf = (named: readonly string[]): Mentions =>
    joinMentions([{ ...noMentions, words: [...named, ...wordsOf(schema)], names, hasUndecoded }]);
  const hasAccounts = mayChangeAccounts(statement, words);
  const accounts = hasAccounts && !hasUndecoded ? accountMentionsOf(text) : undefined;
  const isAboutTables = has('table', 'tables');
  const renames = isAboutTables && has('rename', 'exchange') ? mentionsOf(words) : noMentions;
  // Where the altered table is plain to see, a column named like a large table costs no scan.
  const altered = hasUndecoded ? undefined : plainTarget.exec(text)?.[1];
  const rebuilt = altered === undefined ? words : wordsOf(altered);
  // MySQL logs CREATE TABLE … SELECT as CREATE TABLE … START TRANSACTION, followed by the rows.
  const generatesValues = has('create') && (isCut || (has('generated') && has('transaction')));
  const hasRows = isAboutTables && (has(...rebuildWords) || generatesValues);
  return {
    definitions: isCut ? allMentions : { ...mentionsOf(words), hasAccounts, accounts },
    rows: hasRows ? mentionsOf(rebuilt) : noMentions,
    allRows: noMentions,
    renames,
    isReload: reloadForm.test(text),
  };
}

function mayChangeAccounts(
  { schema, text }: ReplicatedStatement,
  words: readonly string[],
): boolean {
  const isInMysql = words.includes('mysql') || schema.toLowerCase() === 'mysql';
  // Many tables have a column `user` or `password`.
  if (plainTarget.test(text) && !isInMysql) return false;
  const isFlush = words.includes('flush') && words.includes('privileges');
  return isFlush || accountWords.some((word) => words.includes(word));
}

/** The scope of all these statements, in which rows are also compared under their new names. */
export function joinScopes(all: readonly StatementScope[]): StatementScope {
  const rows = joinMentions(all.map((one) => one.rows));
  const renames = joinMentions(all.map((one) => one.renames));
  return {
    definitions: joinMentions(all.map((one) => one.definitions)),
    rows: isEmptyMentions(rows) ? rows : joinMentions([rows, renames]),
    allRows: joinMentions(all.map((one) => one.allRows)),
    renames,
  };
}
