import { isWord } from '../sql/ddl-objects.ts';
import { localeFormat } from '../sql/session-dependence.ts';
import type {
  ColumnFacts,
  ExpressionFacts,
  ForeignKeyFacts,
  IndexFacts,
  TableFacts,
} from './catalog.ts';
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

// Reads the columns, indexes and constraints in a CREATE TABLE or an ALTER TABLE.

export type TableElements = Partial<
  Pick<TableFacts, 'checks' | 'columns' | 'foreignKeys' | 'indexes'>
>;

export interface ElementContext {
  /** The schema of the table. */
  readonly schema: string;
  readonly version: number;
}

export const primaryName = 'PRIMARY';
const indexWords = ['primary', 'unique', 'key', 'index', 'fulltext', 'spatial'];
/** Older versions ignore REFERENCES in the definition of a column. */
const inlineReferencesSince = 90_000;
const safeFunctions = ['lower', 'lcase', 'upper', 'ucase', 'trim', 'ltrim', 'rtrim'];

export function readExpression(tokens: Tokens): ExpressionFacts {
  const isCall = (at: number): boolean => isName(tokens[at]) && isWord(tokens[at + 1], '(');
  const calls = tokens.filter((_, at) => isCall(at)).map(lowerName);
  const operands = tokens.filter((token, at) => !isCall(at) && !isWord(token, '(', ')'));
  return {
    names: operands.filter(isName).map(lowerName),
    namesDay: calls.includes('dayname') || calls.includes('monthname'),
    usesLocale:
      calls.some((name) => name === 'date_format' || name === 'from_unixtime') &&
      operands.some(({ kind, name }) => kind === 'text' && localeFormat.test(name)),
    isPlain: operands.length === 1 && calls.every((name) => safeFunctions.includes(name)),
  };
}

export function readElement(tokens: Tokens, context: ElementContext): TableElements {
  const rest = without(tokens, 'constraint');
  const isNamed =
    rest.length < tokens.length && !isWord(rest[0], 'check', 'foreign', ...indexWords);
  const [name, element] = isNamed ? [rest[0]?.name ?? '', rest.slice(1)] : ['', rest];
  if (isWord(element[0], ...indexWords)) return { indexes: [readIndex(element, name)] };
  if (isWord(element[0], 'check')) return checkIn(element, name);
  if (isWord(element[0], 'foreign'))
    return foreignKeyIn(element, name, columnsIn(element), context);
  return readColumn(element, context);
}

/** `tokens` begin with a word such as UNIQUE or INDEX. */
export function readIndex(tokens: Tokens, constraintName: string): IndexFacts {
  const parts = split(inParentheses(tokens), ',');
  const columns = columnsIn(tokens);
  const [ownName] = upTo(without(tokens, ...indexWords), '(', 'using');
  const types = ['unique', 'fulltext', 'spatial'] as const;
  const isPrimary = isWord(tokens[0], 'primary');
  return {
    name: isPrimary ? primaryName : (ownName?.name ?? (constraintName || (columns[0] ?? ''))),
    type: isPrimary ? 'unique' : (types.find((type) => isWord(tokens[0], type)) ?? 'plain'),
    isVisible: !hasWord(behind(tokens, ')'), 'invisible'),
    columns,
    expressions: parts
      .filter(([first]) => !isName(first))
      .map(inParentheses)
      .map(readExpression),
  };
}

function readColumn([first, ...rest]: Tokens, context: ElementContext): TableElements {
  const name = lowerName(first);
  const own = upTo(rest, 'references');
  const isSerial = hasWord(own, 'serial');
  const isAutoIncrement = isSerial || hasWord(own, 'auto_increment');
  const generated = behind(own, 'as');
  const isNotNull = own.some(
    (token, at) =>
      token.depth === first?.depth && isWord(token, 'not') && isWord(own[at + 1], 'null'),
  );
  const column: ColumnFacts = {
    name,
    isNullable: !isNotNull && !isAutoIncrement,
    isText: /char|text|^(?:enum|set)$/.test(rest[0]?.word ?? ''),
    isTimestamp: isWord(rest[0], 'timestamp'),
    isAutoIncrement,
    expression: generated.length === 0 ? null : readExpression(inParentheses(generated)),
    isVirtual: generated.length > 0 && !hasWord(generated, 'stored'),
  };
  const isUnique = isSerial || hasWord(own, 'unique');
  const isPrimary = hasWord(own, 'primary') || (!isUnique && hasWord(own, 'key'));
  const keys = [...(isPrimary ? [primaryName] : []), ...(isUnique ? [name] : [])];
  const hasParent = context.version >= inlineReferencesSince && own.length < rest.length;
  const reference = hasParent ? foreignKeyIn(rest, '', [name], context) : {};
  return {
    ...reference,
    ...checkIn(own, behind(own, 'constraint')[0]?.name ?? ''),
    columns: [column],
    indexes: [
      ...keys.map((key) => plainIndex(key, [name], 'unique')),
      ...(reference.indexes ?? []),
    ],
  };
}

function checkIn(tokens: Tokens, name: string): TableElements {
  const rest = behind(tokens, 'check');
  if (rest.length === 0) return {};
  const isEnforced = !isWord(rest[findWord(rest, 'enforced') - 1], 'not');
  return { checks: [{ name, expression: readExpression(inParentheses(rest)), isEnforced }] };
}

function foreignKeyIn(
  tokens: Tokens,
  name: string,
  columns: readonly string[],
  { schema }: ElementContext,
): TableElements {
  const rest = behind(tokens, 'references');
  const words = rest.map(({ word }) => word).join(' ');
  const actionOn = (event: string): string =>
    new RegExp(` on ${event} (cascade|set null)`).exec(words)?.[1] ?? 'restrict';
  const key: ForeignKeyFacts = {
    name,
    columns,
    parent: nameAt(rest, 0, schema),
    parentColumns: columnsIn(rest),
    onDelete: actionOn('delete'),
    onUpdate: actionOn('update'),
  };
  return {
    foreignKeys: [key],
    indexes: [plainIndex(name || (columns[0] ?? ''), columns, 'plain')],
  };
}

export function plainIndex(
  name: string,
  columns: readonly string[],
  type: IndexFacts['type'],
): IndexFacts {
  return { name, type, isVisible: true, columns, expressions: [] };
}

/** The columns in the first pair of parentheses, without expressions. */
function columnsIn(tokens: Tokens): readonly string[] {
  return split(inParentheses(tokens), ',').flatMap(([first]) =>
    isName(first) ? [lowerName(first)] : [],
  );
}
