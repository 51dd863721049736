import type { LoggedToken } from '../../mysql-bridge/replication/replay/statements/statement-text.ts';

// Finds the objects that a DDL statement changes. MySQL has run the statement, so it is valid, and
// the position of a name determines what it refers to.

export interface DdlToken extends LoggedToken {
  /** As the statement spells it, with its quotes. */
  readonly written: string;
  /** A keyword in lower case, or punctuation. Empty for anything that is quoted or qualified. */
  readonly word: string;
  /** The token as a name, in the spelling that the server stores. */
  readonly name: string;
}

export interface DdlObject {
  readonly schema: string;
  /** A table or view. Empty for a schema, and for other objects that belong to no table. */
  readonly table: string;
}

/** One element of a list in DROP or RENAME. Other statements have one item. */
export interface DdlItem {
  readonly objects: readonly DdlObject[];
  readonly tokens: readonly DdlToken[];
}

/**
 * What a statement does to rows, for which MySQL logs no row events. `removes`: rows leave a table
 * or enter it. `may-change`: the table keeps its rows, but their values may change.
 */
export type RowEffect = 'none' | 'may-change' | 'removes';

export interface DdlStatement {
  readonly verb: string;
  readonly kind: DdlKind;
  /** The tokens before the first name. */
  readonly head: readonly DdlToken[];
  readonly items: readonly DdlItem[];
  readonly effect: RowEffect;
}

type DdlKind = 'schema' | 'table' | 'index' | 'view' | 'trigger' | 'program';

const verbs: readonly string[] = ['create', 'alter', 'drop', 'rename', 'truncate'];
const kinds: ReadonlyMap<string, DdlKind | 'account'> = new Map([
  ['database', 'schema'],
  ['schema', 'schema'],
  ['table', 'table'],
  ['tables', 'table'],
  ['truncate', 'table'],
  ['index', 'index'],
  ['view', 'view'],
  ['trigger', 'trigger'],
  ['procedure', 'program'],
  ['function', 'program'],
  ['event', 'program'],
  ['user', 'account'],
  ['role', 'account'],
]);
const beforeName: readonly string[] = ['table', 'if', 'not', 'exists'];
/** Clauses of ALTER TABLE. MySQL allows only options such as ALGORITHM in front of them. */
const removingClause = /(?:^|, )(?:drop partition|truncate|discard|import) /;

/** Null for anything but known kinds of DDL. `schema` is the one in which the statement ran. */
export function readDdl(tokens: readonly DdlToken[], schema: string): DdlStatement | null {
  const verb = tokens[0]?.word ?? '';
  if (!verbs.includes(verb)) return null;
  // The name of a definer follows `=`, and its host follows `@`.
  const kindAt = tokens.findIndex(
    ({ word }, at) => kinds.has(word) && !isWord(tokens[at - 1], '=', '@'),
  );
  const kind = kinds.get(tokens[kindAt]?.word ?? '');
  if (kind === undefined || kind === 'account') return null;
  const nameAt = tokens.findIndex((token, at) => at > kindAt && !isWord(token, ...beforeName));
  const head = tokens.slice(0, nameAt);
  const rest = tokens.slice(nameAt);
  if (verb === 'alter' && kind === 'table')
    return { verb, kind, head, ...alterTable(rest, schema) };
  const isList = ['drop', 'rename'].includes(verb) && ['table', 'view'].includes(kind);
  const items = isList
    ? listItems(rest, schema)
    : [{ tokens: rest, objects: [ownerOf(kind, rest, schema)] }];
  const removesRows = ['schema', 'table'].includes(kind) && !['create', 'alter'].includes(verb);
  return { verb, kind, head, items, effect: removesRows ? 'removes' : 'none' };
}

/** In this and the following functions, `tokens` begin with the statement's first name. */
function ownerOf(kind: DdlKind, tokens: readonly DdlToken[], schema: string): DdlObject {
  // MySQL logs such a statement with the schema that it is about.
  if (kind === 'schema') return { schema, table: '' };
  const named = objectAt(tokens, 0, schema);
  if (kind === 'table' || kind === 'view') return named;
  // DROP TRIGGER does not name the table.
  const on = kind === 'program' ? -1 : tokens.findIndex((token) => isWord(token, 'on'));
  return on === -1 ? { ...named, table: '' } : objectAt(tokens, on + 1, named.schema);
}

function alterTable(
  tokens: readonly DdlToken[],
  schema: string,
): Pick<DdlStatement, 'items' | 'effect'> {
  const clauses = tokens.slice(nameLength(tokens, 0)).filter(({ depth }) => depth === 0);
  // A new name, or the table with which a partition is exchanged.
  const others = clauses.flatMap((token, at) => {
    const next = clauses[at + 1];
    if (!isWord(token, 'rename', 'table') || isWord(next, 'column', 'index', 'key')) return [];
    return [objectAt(clauses, at + (isWord(next, 'to', 'as', '=') ? 2 : 1), schema)];
  });
  const words = clauses.map(({ word }) => word).join(' ');
  return {
    items: [{ tokens, objects: [objectAt(tokens, 0, schema), ...others] }],
    effect: others.length > 0 || removingClause.test(words) ? 'removes' : 'may-change',
  };
}

/** Reads `a, b` or `a TO b, c TO d`. */
function listItems(tokens: readonly DdlToken[], schema: string): readonly DdlItem[] {
  return tokens.flatMap((_, first) => {
    if (first > 0 && !isWord(tokens[first - 1], ',')) return [];
    const next = first + nameLength(tokens, first);
    const last = isWord(tokens[next], 'to') ? next + 1 : first;
    const objects = [first, last].map((at) => objectAt(tokens, at, schema));
    return [{ tokens: tokens.slice(first, last + nameLength(tokens, last)), objects }];
  });
}

function objectAt(tokens: readonly DdlToken[], at: number, schema: string): DdlObject {
  const first = tokens[at]?.name ?? '';
  if (nameLength(tokens, at) === 1) return { schema, table: first };
  return { schema: first, table: tokens[at + 2]?.name ?? '' };
}

function nameLength(tokens: readonly DdlToken[], at: number): number {
  return isWord(tokens[at + 1], '.') ? 3 : 1;
}

function isWord(token: DdlToken | undefined, ...words: readonly string[]): boolean {
  return token !== undefined && words.includes(token.word);
}
