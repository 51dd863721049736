import { ddlHeadOf, isWord, namedObjects } from '../../mysql-bridge/formats/sql/ddl-objects.ts';
import { type DdlToken, ddlTokensOfText } from '../../mysql-bridge/formats/sql/statement-tokens.ts';
import { storedTable } from '../../mysql-bridge/formats/sql/table-names.ts';
import type { TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { LoggedStatement } from '../../node/backup/backup-transactions.ts';

// Matches logged statements against one that the user types from memory, in any spelling. Pure.

/** A keyword, a name or a string, in lower case. */
interface Term {
  /** The part before the dot of a qualified name; otherwise null. */
  readonly schema: string | null;
  readonly text: string;
  readonly kind: DdlToken['kind'];
}

/** What a statement does, to which objects, and its remaining terms. */
interface Meaning {
  /** Such as `drop table`; only the verb if the statement names no kind of object. */
  readonly action: string;
  readonly targets: readonly Term[];
  readonly rest: readonly Term[];
}

const synonyms: ReadonlyMap<string, string> = new Map([
  ['tables', 'table'],
  ['key', 'index'],
]);
/** Words that can be left out without changing what a statement does. */
const optionalWords: ReadonlySet<string> = new Set([
  'if',
  'exists',
  'column',
  'cascade',
  'restrict',
  'to',
  'as',
]);
/** The beginning of a statement is enough to recognise it. */
const charactersMax = 64 * 1024;

/**
 * A test for statements that do the same to the same objects, and have the remaining words of
 * `remembered` in the same order. A name without a schema matches in every schema.
 */
export function statementMatcher(remembered: string): (logged: LoggedStatement) => boolean {
  const typed = meaningOf(remembered);
  const altered = asAlterTable(typed);
  const wanted = altered.length > 0 ? altered : [typed];
  return ({ schema, text }) => {
    const logged = meaningOf(text);
    const meanings = [logged, ...asAlterTable(logged)];
    const current = schema.toLowerCase();
    return wanted.every((one) => meanings.some((meaning) => covers(meaning, one, current)));
  };
}

function covers({ action, targets, rest }: Meaning, wanted: Meaning, current: string): boolean {
  if (action !== wanted.action && !action.startsWith(`${wanted.action} `)) return false;
  const isThere = (one: Term): boolean => targets.some((term) => isSame(one, term, current));
  if (wanted.action === '' || !wanted.targets.every(isThere)) return false;
  let found = 0;
  for (const term of wanted.targets.length === 0 ? [...targets, ...rest] : rest) {
    const next = wanted.rest[found];
    if (next !== undefined && isSame(next, term, current)) found += 1;
  }
  return found === wanted.rest.length;
}

/** The ALTER TABLE statements that RENAME TABLE, CREATE INDEX and DROP INDEX stand for. */
function asAlterTable({ action, targets, rest }: Meaning): readonly Meaning[] {
  const word = (text: string): Term => ({ schema: null, kind: 'word', text });
  const alter = (table: Term | undefined, change: readonly Term[]): readonly Meaning[] =>
    table === undefined ? [] : [{ action: 'alter table', targets: [table], rest: change }];
  if (action === 'rename table')
    return targets.flatMap((table, at) =>
      at % 2 === 0 ? alter(table, [word('rename'), ...targets.slice(at + 1, at + 2)]) : [],
    );
  const on = rest.findIndex(({ kind, text }) => kind === 'word' && text === 'on');
  if (on === -1 || !['create index', 'drop index'].includes(action)) return [];
  const verb = word(action === 'drop index' ? 'drop' : 'add');
  return alter(rest[on + 1], [verb, word('index'), ...targets, ...rest.slice(on + 2)]);
}

/**
 * Whether a statement names this table or drops its schema. An empty `name` means any table.
 * `isLowerCase`: the server has `lower_case_table_names`.
 */
export function isAbout(
  { schema, text }: LoggedStatement,
  table: TableName,
  isLowerCase: boolean,
): boolean {
  const tokens = ddlTokensOfText(text);
  const dropsSchema = isWord(tokens[0], 'drop') && ddlHeadOf(tokens)?.kind === 'schema';
  const wanted = storedTable(table, isLowerCase);
  return namedObjects(tokens, schema).some((object) => {
    const named = storedTable({ schema: object.schema, name: object.table }, isLowerCase);
    return (
      named.schema === wanted.schema && (dropsSchema || ['', named.name].includes(wanted.name))
    );
  });
}

function isSame(wanted: Term, term: Term, currentSchema: string): boolean {
  if (wanted.text !== term.text) return false;
  return wanted.schema === null || wanted.schema === (term.schema ?? currentSchema);
}

function meaningOf(sql: string): Meaning {
  const tokens = ddlTokensOfText(sql.slice(0, charactersMax));
  const head = ddlHeadOf(tokens);
  const [first, ...terms] = termsOf(tokens);
  const verb = first?.text ?? '';
  if (head === null) return { action: verb, targets: [], rest: terms };
  const action = `${verb} ${head.kind}`;
  const named = termsOf(tokens.slice(head.nameAt));
  // These statements name several objects, in any order.
  const isList = verb === 'rename' || ['drop table', 'drop view', 'drop user'].includes(action);
  const count = isList ? named.length : 1;
  return { action, targets: named.slice(0, count), rest: named.slice(count) };
}

/** Leaves out punctuation and optional words. A qualified name is one term. */
function termsOf(tokens: readonly DdlToken[]): readonly Term[] {
  const terms: Term[] = [];
  for (const [at, { kind, text, name }] of tokens.entries()) {
    if (kind === 'mark') continue;
    const before = tokens[at - 1];
    const isQualified = before?.kind === 'mark' && before.text === '.';
    const isKeyword = kind === 'word' && !isQualified;
    const isNotOfIf = text === 'not' && before?.text === 'if';
    if (isKeyword && (optionalWords.has(text) || isNotOfIf)) continue;
    const schema = isQualified ? (terms.pop()?.text ?? null) : null;
    terms.push({ schema, kind, text: (isKeyword && synonyms.get(text)) || name.toLowerCase() });
  }
  return terms;
}
