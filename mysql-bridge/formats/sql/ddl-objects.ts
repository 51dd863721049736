import { type DdlHead, readDdlHead } from './ddl-head.ts';
import { routineKinds } from './object-kinds.ts';
import type { DdlToken } from './statement-tokens.ts';

// Finds the objects that a DDL statement changes. MySQL has run the statement, so it is valid, and
// the position of a name determines what it refers to.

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

const kinds: ReadonlyMap<string, DdlKind> = new Map([
  ['schema', 'schema'],
  ['table', 'table'],
  ['index', 'index'],
  ['view', 'view'],
  ['trigger', 'trigger'],
  ...routineKinds.map((kind) => [kind, 'program'] as const),
  ['event', 'program'],
]);
/** Clauses of ALTER TABLE. MySQL allows only options such as ALGORITHM in front of them. */
const removingClause = /(?:^|, )(?:drop partition|truncate|discard|import) /;
/** MySQL silently deletes the rows whose values the new lists lack. Ranges must cover the old. */
const newPartitionLists = /\breorganize partition .* values in /;

/** Null for anything but known kinds of DDL. `schema` is the one in which the statement ran. */
export function readDdl(tokens: readonly DdlToken[], schema: string): DdlStatement | null {
  const verb = tokens[0]?.word ?? '';
  const { kind: word = '', nameAt = 0 } = ddlHeadOf(tokens) ?? {};
  const kind = kinds.get(word);
  if (kind === undefined) return null;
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

export function ddlHeadOf(tokens: readonly DdlToken[]): DdlHead | null {
  return readDdlHead((at) => tokens[at]?.word ?? '');
}

/** The objects of DDL, of a GRANT or REVOKE, or of a statement such as OPTIMIZE TABLE. */
export function namedObjects(tokens: readonly DdlToken[], schema: string): readonly DdlObject[] {
  if (isWord(tokens[0], 'grant', 'revoke')) return grantedObjects(tokens, schema);
  const items = isWord(tokens[0], 'analyze', 'optimize', 'repair', 'flush')
    ? maintainedTables(tokens, schema)
    : (readDdl(tokens, schema)?.items ?? []);
  return items.flatMap(({ objects }) => objects);
}

function grantedObjects(tokens: readonly DdlToken[], schema: string): readonly DdlObject[] {
  const at = tokens.findIndex((token) => isWord(token, 'on')) + 1;
  if (at === 0 || isWord(tokens[1], 'proxy')) return [];
  const isRoutine =
    isWord(tokens[at], ...routineKinds) && !isWord(tokens[at + 1], '.', 'to', 'from');
  const object = objectAt(tokens, isRoutine || isWord(tokens[at], 'table') ? at + 1 : at, schema);
  return [isRoutine || object.table === '*' ? { ...object, table: '' } : object];
}

function maintainedTables(tokens: readonly DdlToken[], schema: string): readonly DdlItem[] {
  if (!isWord(tokens[1], 'table', 'tables')) return [];
  // The columns of a histogram follow ON.
  const end = tokens.findIndex((token) => isWord(token, 'on'));
  return listItems(tokens.slice(2, end === -1 ? undefined : end), schema);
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
  const removesRows =
    removingClause.test(words) || newPartitionLists.test(tokens.map(({ word }) => word).join(' '));
  return {
    items: [{ tokens, objects: [objectAt(tokens, 0, schema), ...others] }],
    effect: others.length > 0 || removesRows ? 'removes' : 'may-change',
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

/** The name that begins at this index, with or without a schema. */
export function objectAt(tokens: readonly DdlToken[], at: number, schema: string): DdlObject {
  const first = tokens[at]?.name ?? '';
  if (nameLength(tokens, at) === 1) return { schema, table: first };
  return { schema: first, table: tokens[at + 2]?.name ?? '' };
}

/** How many tokens the name at this index has. */
export function nameLength(tokens: readonly DdlToken[], at: number): number {
  return isWord(tokens[at + 1], '.') ? 3 : 1;
}

export function isWord(token: DdlToken | undefined, ...words: readonly string[]): boolean {
  return token !== undefined && words.includes(token.word);
}
