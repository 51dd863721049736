import { isMissingMode, nearestCollation } from './other-dialects.ts';
import type { ParsedSql, TokenRange } from './parsed-sql.ts';
import { type StatementTarget, targetOf } from './statement-target.ts';
import { type DetailedDefinition, parseDefinition } from './stored-definition.ts';
import { isStoredAsText, TableDefinition } from './table-definition.ts';

// Each version prints the same definition differently. So a definition is reduced to named facts
// that all versions agree on, without what the import changes on purpose.

export type DefinitionFacts = ReadonlyMap<string, string>;
type Fact = readonly [name: string, value: string];

/** Where a definition has expressions, and which of their tokens are names. */
interface Expressions {
  /** Matches the token before the opening parenthesis. */
  readonly after: RegExp;
  readonly isName: (at: number) => boolean;
}

/** Only ASCII text without escapes is printed in the same way by every version. */
const stableOperand = /^(?:[-+*/]|[2-9]|\d\d+|'[ ->@-[\]-~]+')$/;
const comparedOptions = /^(?:comment|compression|key_block_size|row_format|stats_\w+)$/;
const integerType = /^(?:(?:tiny|small|medium|big)?int|year)$/;
const escapes: Readonly<Record<string, string>> = { 0: '\0', n: '\n', r: '\r', Z: '\x1a' };
const shownLengthMax = 80;

/** The first difference between an object at the source and in the cluster; null if none. */
export function definitionDifference(
  source: DetailedDefinition,
  copy: DetailedDefinition,
  isMariaDb: boolean,
): string | null {
  // In a routine of MariaDB, a JSON parameter is listed as LONGTEXT.
  const converted = source.columns.filter(
    ({ type }) =>
      isStoredAsText(type) || (isMariaDb && source.kind !== 'table' && type === 'longtext'),
  );
  const factsOf = (definition: DetailedDefinition): DefinitionFacts => {
    const columns = definition.columns.filter((one) => !converted.some((c) => c.name === one.name));
    // MariaDB prints defaults and expressions in another dialect.
    const printed = printedFacts(definition).filter(([name]) => !isMariaDb || /^index /.test(name));
    return new Map([...catalogFacts({ ...definition, columns }), ...printed]);
  };
  const [theirs, ours] = [factsOf(source), factsOf(copy)];
  // A table of another engine may get an index for its AUTO_INCREMENT column.
  const mayGainIndex = source.properties['engine'] !== copy.properties['engine'];
  const added = [...ours.keys()].filter((name) => !(mayGainIndex && /^index /.test(name)));
  const names = new Set([...theirs.keys(), ...added]);
  for (const { name, isDefaultUnknown } of [...source.columns, ...copy.columns])
    if (isDefaultUnknown) names.delete(`column ${name}`);
  // A server lists no columns for a view whose functions the account may not run.
  if (source.kind === 'view' && source.columns.length === 0) names.delete('list of columns');
  // The cluster has another name for the time zone of the source's host.
  if (theirs.get('time_zone') === 'system') names.delete('time_zone');
  return factDifference([...names], theirs, ours);
}

export function factDifference(
  names: readonly string[],
  theirs: DefinitionFacts,
  ours: DefinitionFacts,
): string | null {
  const name = names.find((one) => theirs.get(one) !== ours.get(one));
  if (name === undefined) return null;
  const [source, copy] = [theirs.get(name), ours.get(name)];
  if (copy === undefined) return `the ${name} is missing in the cluster`;
  if (source === undefined) return `the ${name} exists only in the cluster`;
  let at = 0;
  while (source[at] === copy[at]) at += 1;
  const from = Math.max(0, at - shownLengthMax / 2);
  const shown = (text: string): string => text.slice(from, from + shownLengthMax);
  return `the ${name} is "${shown(copy)}" in the cluster, and "${shown(source)}" at the source`;
}

/** The name of a character set or a collation in a current MySQL. */
export function currentName(name: string): string {
  return nearestCollation(name.toLowerCase()).replace(/^utf8(?=_|$)/, 'utf8mb3');
}

/** The facts that `information_schema` has. No edit of the import has touched them. */
export function catalogFacts({ kind, properties, columns }: DetailedDefinition): readonly Fact[] {
  const facts = Object.entries(properties).flatMap(([name, value]): Fact[] => {
    // Enabling an event gives it the current collation of its schema, and so does a failover.
    if (name === 'engine' || (kind === 'event' && name === 'database collation')) return [];
    if (name !== 'sql_mode') return [[name, currentName(value)]];
    return [[name, comparableModes(value)]];
  });
  const noun = kind === 'table' || kind === 'view' ? 'column' : 'parameter';
  facts.push([`list of ${noun}s`, columns.map(({ name }) => name.toLowerCase()).join(', ')]);
  // Each version derives other types for the expressions of a view.
  for (const { name, fullType, isNullable, collation } of kind === 'view' ? [] : columns) {
    const subject = name === '' ? 'the result' : `${noun} ${name}`;
    const type = fullType
      .replace(/^(\w*int|year)\(\d+\)(?!.*zerofill)/, '$1')
      .replace(/ \/\*[^']*\*\/$/, '')
      .replace(/^geometrycollection/, 'geomcollection')
      // The members are compared as part of the printed definition.
      .replace(/^(enum|set)\(.*/s, '$1');
    if (kind === 'table')
      facts.push([`type of ${subject}`, isNullable ? type : `${type} not null`]);
    if (collation !== null) facts.push([`collation of ${subject}`, currentName(collation)]);
  }
  return facts;
}

function comparableModes(value: string): string {
  const modes = value.split(',').filter((mode) => !isMissingMode(mode));
  // Older servers do not include this mode in ANSI.
  const implied = modes.includes('ANSI') ? ['ONLY_FULL_GROUP_BY'] : [];
  return [...new Set([...modes, ...implied])].sort().join();
}

function printedFacts(definition: DetailedDefinition): readonly Fact[] {
  const sql = parseDefinition(definition, definition.exactSql);
  const target = targetOf(sql);
  if (target === null) return [];
  const body = sql.rest(target.afterName);
  switch (definition.kind) {
    case 'table':
      return tableFacts(sql, target);
    case 'view': {
      const security = sql.word(sql.find(sql.rest(0), 'security') + 1);
      const check = sql.word(sql.length - 1) === 'option' ? sql.word(sql.length - 3) : 'none';
      // Versions differ in the aliases and the qualifiers that they print.
      const query = operandsOf(
        sql,
        body,
        (at) => sql.mark(at - 1) === '.' && sql.mark(at + 1) !== '.',
      );
      return Object.entries({ 'SQL SECURITY': security, 'CHECK OPTION': check, query });
    }
    case 'trigger':
      return [['body', wordsOf(sql, sql.rest(sql.find(body, 'each') + 2))]];
    case 'event': {
      const status = sql.find(body, 'enable', 'disable');
      const schedule = wordsOf(sql, { from: body.from, to: status });
      const action = sql.rest(sql.find(body, 'comment', 'do'));
      return Object.entries({ schedule, body: wordsOf(sql, action) });
    }
    default:
      return [['body', wordsOf(sql, body)]];
  }
}

function tableFacts(sql: ParsedSql, target: StatementTarget): readonly Fact[] {
  const table = new TableDefinition(sql, target);
  const { elements, options } = table;
  const facts = elements.map((element) => elementFact(sql, element));
  // This removes the options that InnoDB does not have.
  table.adapt();
  const partition = sql.find(options, 'partition');
  for (const at of sql.topLevel({ ...options, to: partition === -1 ? options.to : partition }))
    if (comparedOptions.test(sql.word(at)) && sql.written(at) !== '')
      facts.push([`option ${sql.written(at)}`, tokenAt(sql, at + 2)]);
  if (partition === -1) return facts;
  // MySQL 5.7 prints the expression of a partitioning as it was typed.
  const names = table.columns.map(({ from }) => tokenAt(sql, from));
  const partitioning = wordsOf(sql, sql.rest(partition), {
    after: /^(?:hash|list|range)$/,
    isName: (at) => names.includes(tokenAt(sql, at)),
  });
  const storage = / (?:engine|tablespace|data directory) = \S+/g;
  return [...facts, ['partitioning', partitioning.replaceAll(storage, '')]];
}

function elementFact(sql: ParsedSql, element: TokenRange): Fact {
  const { from } = element;
  const words = wordsOf(sql, element, {
    after: /^(?:as|check|default|\(|,)$/,
    isName: (at) => sql.written(at).startsWith('`'),
  });
  if (sql.word(from) === '')
    return [`column ${sql.name(from)}`, words.replaceAll(/ (?:default |not )?null\b/g, '')];
  if (sql.word(from) === 'constraint') {
    const defaultRule = / on (?:delete|update) (?:restrict|no action)/g;
    return [`constraint ${sql.name(from + 1)}`, words.replaceAll(defaultRule, '')];
  }
  const name = sql.name(sql.find(element, 'key') + 1) || 'PRIMARY';
  const index = words.replaceAll(/ using (?:btree|hash)| key_block_size = \d+/g, '');
  return [`index ${name}`, sql.word(from) === 'spatial' ? index.replace(' ( 32 )', '') : index];
}

/** The tokens without character sets, collations and display widths, which the catalog has. */
function wordsOf(sql: ParsedSql, { from, to }: TokenRange, expressions?: Expressions): string {
  const words: string[] = [];
  for (let at = from; at < to; at += 1) {
    if (/^(?:charset|collate)$/.test(sql.word(at))) at += 1;
    else if (sql.word(at) === 'character' && sql.word(at + 1) === 'set') at += 2;
    else if (sql.mark(at) === '(' && integerType.test(sql.word(at - 1)) && isNumber(sql, at + 1))
      at += 2;
    else if (sql.mark(at) === '(' && expressions?.after.test(sql.written(at - 1).toLowerCase())) {
      words.push(`(${operandsOf(sql, { from: at, to: sql.closing(at) }, expressions.isName)})`);
      at = sql.closing(at);
    } else words.push(tokenAt(sql, at));
  }
  return words.filter((word) => word !== '').join(' ');
}

/**
 * The names, constants and arithmetic operators of an expression. A server rewrites the rest: it
 * may print `NOT a` as `0 = a`, `a REGEXP b` as `regexp_like(a, b)`, and `COUNT(*)` as `count(0)`.
 */
function operandsOf(sql: ParsedSql, range: TokenRange, isName: (at: number) => boolean): string {
  const operands = new Set<string>();
  for (let at = range.from; at < range.to; at += 1) {
    const token = tokenAt(sql, at);
    if (isName(at)) operands.add(token);
    else if (!sql.written(at).startsWith('`') && stableOperand.test(token)) operands.add(token);
  }
  return [...operands].sort().join(' ');
}

function isNumber(sql: ParsedSql, at: number): boolean {
  return /^\d+$/.test(sql.word(at));
}

/** A token in one spelling: names without quotes, and strings as their bytes without a prefix. */
function tokenAt(sql: ParsedSql, at: number): string {
  const word = sql.word(at);
  if (word.startsWith('_') && (sql.isString(at + 1) || sql.word(at + 1).startsWith('0x')))
    return '';
  if (/^0x(?:[\da-f]{2})+$/.test(word))
    return `'${word.slice(2).replaceAll(/../g, (byte) => String.fromCharCode(Number(`0x${byte}`)))}'`;
  if (word === 'geometrycollection') return 'geomcollection';
  if (!sql.isString(at)) return sql.mark(at) || sql.name(at).toLowerCase();
  const inner = sql.written(at).slice(1, -1);
  return `'${inner.replaceAll(/\\(.)|''/gs, (_, next = "'") => escapes[next] ?? next)}'`;
}
