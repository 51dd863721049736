import { isWord } from '../sql/ddl-objects.ts';
import type { TableName } from '../sql/table-sql.ts';
import type { TableFacts } from './catalog.ts';
import {
  type ElementContext,
  primaryName,
  readElement,
  type TableElements,
} from './read-elements.ts';
import {
  behind,
  findWord,
  hasWord,
  inParentheses,
  isName,
  lowerName,
  nameAt,
  split,
  type Tokens,
  upTo,
  without,
} from './token-lists.ts';

// Predicts the table that an ALTER TABLE leaves. MySQL has no dry run.

export interface AlteredTable {
  readonly table: TableFacts;
  /** The new names of columns, by their old names. */
  readonly renamed: ReadonlyMap<string, string>;
  readonly newName: TableName | null;
}

export function withElements(table: TableFacts, added: readonly TableElements[]): TableFacts {
  const indexes = [...table.indexes, ...added.flatMap((one) => one.indexes ?? [])];
  const primary = indexes.find(({ name }) => name === primaryName)?.columns ?? [];
  const columns = [...table.columns, ...added.flatMap((one) => one.columns ?? [])];
  return {
    ...table,
    columns: columns.map((one) =>
      primary.includes(one.name) ? { ...one, isNullable: false } : one,
    ),
    indexes,
    foreignKeys: [...table.foreignKeys, ...added.flatMap((one) => one.foreignKeys ?? [])],
    checks: [...table.checks, ...added.flatMap((one) => one.checks ?? [])],
  };
}

/** `options` are the tokens after the elements of a CREATE TABLE, or the name in an ALTER TABLE. */
export function withPartitioning(table: TableFacts, options: Tokens): TableFacts {
  const at = findWord(options, 'partition', 'partitioning');
  if (isWord(options[at - 1], 'remove')) return { ...table, partitionedBy: null };
  if (!isWord(options[at + 1], 'by')) return table;
  const rest = options.slice(at);
  const names = [...inParentheses(rest), ...inParentheses(behind(rest, 'subpartition'))];
  return { ...table, partitionedBy: names.filter(isName).map(lowerName) };
}

/** `tokens` follow the table's name. `context.schema` is that of the session. */
export function alterTable(old: TableFacts, tokens: Tokens, context: ElementContext): AlteredTable {
  const clauses = split(tokens, ',');
  const own = { ...context, schema: old.schema };
  const renamed = new Map(clauses.flatMap(renamedColumn));
  // Whatever their order, the clauses that drop or change something refer to the old table.
  const kept = withRenamedColumns(clauses.reduce(withoutDropped, old), renamed);
  const added = clauses.flatMap(definedIn).map((element) => readElement(element, own));
  const redefined = new Set(added.flatMap((one) => one.columns ?? []).map(({ name }) => name));
  const columns = kept.columns.filter(({ name }) => !redefined.has(name));
  const table = clauses.reduce(withAltered, withElements({ ...kept, columns }, added));
  const renaming = clauses.find(
    ([verb, next]) => isWord(verb, 'rename') && !isWord(next, 'column', 'index', 'key'),
  );
  return {
    table: withPartitioning(table, tokens),
    renamed,
    newName: renaming
      ? nameAt(without(renaming.slice(1), 'to', 'as', '='), 0, context.schema)
      : null,
  };
}

export function withoutIndex(table: TableFacts, name: string): TableFacts {
  return { ...table, indexes: table.indexes.filter((index) => !isNamed(index, name)) };
}

function isNamed(part: { readonly name: string }, name: string): boolean {
  return part.name.toLowerCase() === name.toLowerCase();
}

function definedIn([verb, ...clause]: Tokens): readonly Tokens[] {
  const rest = without(clause, 'column');
  if (isWord(verb, 'modify', 'change')) return [rest.slice(isWord(verb, 'change') ? 1 : 0)];
  if (!isWord(verb, 'add') || isWord(rest[0], 'partition')) return [];
  return isWord(rest[0], '(') ? split(inParentheses(rest), ',') : [upTo(rest, 'partition')];
}

function renamedColumn([verb, ...clause]: Tokens): readonly (readonly [string, string])[] {
  const rest = without(clause, 'column');
  if (isWord(verb, 'change')) return [[lowerName(rest[0]), lowerName(rest[1])]];
  const isRename = isWord(verb, 'rename') && isWord(clause[0], 'column');
  return isRename ? [[lowerName(rest[0]), lowerName(rest[2])]] : [];
}

function withRenamedColumns(table: TableFacts, renamed: ReadonlyMap<string, string>): TableFacts {
  const newName = (name: string): string => renamed.get(name) ?? name;
  return {
    ...table,
    columns: table.columns.map((one) => ({ ...one, name: newName(one.name) })),
    indexes: table.indexes.map((one) => ({ ...one, columns: one.columns.map(newName) })),
    foreignKeys: table.foreignKeys.map((one) => ({ ...one, columns: one.columns.map(newName) })),
  };
}

function withoutDropped(table: TableFacts, [verb, ...clause]: Tokens): TableFacts {
  if (!isWord(verb, 'drop') || isWord(clause[0], 'partition')) return table;
  const kinds = ['check', 'column', 'constraint', 'foreign', 'index', 'key'];
  const name = lowerName(without(clause, ...kinds)[0]);
  const others = <Part extends { readonly name: string }>(parts: readonly Part[]): Part[] =>
    parts.filter((part) => !isNamed(part, name));
  switch (clause[0]?.word) {
    case 'primary':
    case 'index':
    case 'key':
      return withoutIndex(table, name);
    case 'foreign':
      return { ...table, foreignKeys: others(table.foreignKeys) };
    case 'check':
    case 'constraint':
      return {
        ...table,
        indexes: table.indexes.filter((one) => one.type !== 'unique' || !isNamed(one, name)),
        foreignKeys: others(table.foreignKeys),
        checks: others(table.checks),
      };
    default:
      return {
        ...table,
        columns: others(table.columns),
        indexes: table.indexes
          .map((one) => ({ ...one, columns: one.columns.filter((column) => column !== name) }))
          .filter(({ columns, expressions }) => columns.length + expressions.length > 0),
        checks: table.checks.filter(({ expression }) => !expression.names.includes(name)),
      };
  }
}

function withAltered(table: TableFacts, [verb, kind, name, ...rest]: Tokens): TableFacts {
  const changing = <Part extends { readonly name: string }>(
    parts: readonly Part[],
    change: Partial<Part>,
  ): Part[] =>
    parts.map((part) => (isNamed(part, lowerName(name)) ? { ...part, ...change } : part));
  if (isWord(verb, 'rename') && isWord(kind, 'index', 'key'))
    return { ...table, indexes: changing(table.indexes, { name: rest[1]?.name ?? '' }) };
  if (isWord(verb, 'alter') && isWord(kind, 'index'))
    return { ...table, indexes: changing(table.indexes, { isVisible: hasWord(rest, 'visible') }) };
  if (isWord(verb, 'alter') && isWord(kind, 'check', 'constraint'))
    return { ...table, checks: changing(table.checks, { isEnforced: !hasWord(rest, 'not') }) };
  return table;
}
