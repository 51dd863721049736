import { fromUtf8, latin1 } from '../../../base/bytes.ts';
import { groupedNumbersRemedy } from '../../../mysql-bridge/formats/sql/grouped-numbers.ts';
import { SqlLexer, type SqlToken } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { type Refusal, refuse } from './refusal.ts';
import { Statement } from './statement.ts';
import { placed, type Rewrite, replacing, rewritten, type TokenSpan } from './text-edits.ts';

// Turns the definition of a table of another engine into that of an InnoDB table. MySQL can
// substitute an engine by itself, but only without the SQL mode NO_ENGINE_SUBSTITUTION. It then
// logs the client's text, from which an external replica would create a MyISAM table.

/** The engines that store rows. MySQL refuses the others, such as BLACKHOLE and MERGE. */
export const convertedEngines: RegExp = /^(?:archive|csv|heap|memory|myisam)$/i;

/** InnoDB refuses these options of other engines, or takes them as a request for compression. */
const neutralValues: ReadonlyMap<string, string> = new Map([
  ['row_format', 'DEFAULT'],
  ['key_block_size', '0'],
]);
const keyWords = /^(?:constraint|foreign|index|key|primary|unique)$/;
/** A column's name follows these words in an ALTER TABLE. */
const beforeColumn = /^(?:add|change|column|drop|modify)$/;

export interface EngineConversion {
  readonly rewrites: readonly Rewrite[];
  /** The text has at most 128 characters. */
  readonly warning: string;
}

/** The tokens of a column, key or constraint, up to but not including `to`. */
interface Element {
  readonly from: number;
  readonly to: number;
}

/** Null unless the statement is a CREATE TABLE or ALTER TABLE that names a converted engine. */
export function engineConversion(statement: Statement): EngineConversion | null {
  const engines = enginesOf(statement);
  if (engines.length === 0) return null;
  const replace = (at: number, text: string): readonly Rewrite[] =>
    replacing({ first: at, last: at }, statement.word(at) === '' ? ` ${text} ` : text);
  const rewrites = [
    ...engines.flatMap((at) => replace(at, 'InnoDB')),
    ...[...neutralValues].flatMap(([option, value]) =>
      optionValues(statement, option).flatMap((at) => replace(at, value)),
    ),
    ...elementsOf(statement).flatMap((element) => foreignKeyAsIndex(statement, element)),
  ];
  const warning =
    'Using storage engine InnoDB for this table, because binraft replicates no other engine';
  return { rewrites, warning };
}

/** The token indexes of the names of converted engines. */
function enginesOf(statement: Statement): readonly number[] {
  if (!/^(?:create|alter)$/.test(statement.word(0)) || statement.kind !== 'table') return [];
  return optionValues(statement, 'engine').filter((at) =>
    convertedEngines.test(statement.name(at)),
  );
}

/** Converts the table in `PREPARE name FROM 'text'`. */
export function preparedEngineRewrites(statement: Statement): readonly Rewrite[] {
  const at = 3;
  const { context, tokens } = statement;
  const isOneString = tokens.length === at + 1 && /^(?:text|either)$/.test(tokens[at]?.kind ?? '');
  // In a double-byte character set, the second byte of a character may look like a backslash.
  if (!isOneString || context.dialect.characterSet?.isDoubleByte) return [];
  if (!/table[\s\S]+engine/i.test(statement.name(at))) return [];
  return [{ at, write: (literal) => convertedLiteral(literal, statement), otherwise: null }];
}

function convertedLiteral(literal: string, { context }: Statement): string {
  const quote = literal.charAt(0);
  const escaped = context.dialect.hasEscapes ? '\\\\.|' : '';
  // Each match is one character of the string's value.
  const characters = [
    ...literal.slice(1, -1).matchAll(new RegExp(`${escaped}${quote}{2}|.`, 'gs')),
  ];
  const value = characters.map(([text]) => (/^\\[nrt]$/.test(text) ? '\n' : text.slice(-1)));
  const offsetOf = (at: number): number => 1 + (characters[at]?.index ?? literal.length - 2);
  const tokens: SqlToken[] = [];
  const spans: TokenSpan[] = [];
  const lexer = new SqlLexer((token, start, end) => {
    tokens.push(token);
    spans.push({ start: offsetOf(start), end: offsetOf(end) });
  });
  lexer.dialect = context.dialect;
  lexer.push(latin1(value.join('')));
  lexer.end();
  const rewrites = engineConversion(new Statement(tokens, context))?.rewrites ?? [];
  return rewritten(literal, placed(rewrites, spans));
}

/** The token indexes of an option's values, for the table and its partitions. */
function optionValues(statement: Statement, option: string): readonly number[] {
  const { afterObject, tokens } = statement;
  const queryAt = tokens.findIndex(
    (_, at) => at >= afterObject && /^(?:select|table)$/.test(statement.word(at)),
  );
  const end = queryAt === -1 ? tokens.length : queryAt;
  const partitionsAt = statement.find(afterObject, 'partition');
  const indexes: number[] = [];
  for (let at = afterObject; at < end;) {
    if (statement.word(at) === option && !beforeColumn.test(statement.word(at - 1)))
      indexes.push(at + (statement.mark(at + 1) === '=' ? 2 : 1));
    at = statement.mark(at) === '(' && at < partitionsAt ? statement.afterBrackets(at) : at + 1;
  }
  return indexes.filter((at) => statement.name(at) !== '');
}

/** The elements of a CREATE TABLE, or those that an ALTER TABLE adds. */
function elementsOf(statement: Statement): readonly Element[] {
  const { afterObject, tokens } = statement;
  if (statement.word(0) === 'create') return bracketed(statement, afterObject);
  return itemsOf(statement, { from: afterObject, to: tokens.length })
    .filter(({ from }) => statement.word(from) === 'add')
    .flatMap(({ from, to }) => {
      const first = statement.after(from + 1, 'column');
      return statement.mark(first) === '(' ? bracketed(statement, first) : [{ from: first, to }];
    });
}

function bracketed(statement: Statement, open: number): readonly Element[] {
  if (statement.mark(open) !== '(') return [];
  return itemsOf(statement, { from: open + 1, to: statement.afterBrackets(open) - 1 });
}

function itemsOf(statement: Statement, list: Element): readonly Element[] {
  const starts = statement.listed(list);
  return starts.map((from, index) => ({ from, to: (starts[index + 1] ?? list.to + 1) - 1 }));
}

/** The index of one of these keywords in an element, outside of brackets; null if there is none. */
function findIn(statement: Statement, { from, to }: Element, ...words: string[]): number | null {
  const part = new Statement(statement.tokens.slice(from, to), statement.context);
  const at = from + part.find(0, ...words);
  return at < to ? at : null;
}

/** Other engines ignore a foreign key, apart from its index. InnoDB would enforce it. */
function foreignKeyAsIndex(statement: Statement, element: Element): readonly Rewrite[] {
  const references = findIn(statement, element, 'references');
  if (references === null) return [];
  const removal = replacing({ first: references, last: element.to - 1 }, '');
  const foreign = findIn(statement, element, 'foreign');
  if (foreign === null) return removal;
  // `CONSTRAINT name FOREIGN KEY other (` becomes `KEY name (`, as MySQL names the index.
  const hasName = foreign === element.from + 2;
  const head = hasName
    ? [
        ...replacing({ first: element.from, last: element.from }, 'KEY'),
        ...replacing({ first: foreign, last: bracketIn(statement, element) - 1 }, ''),
      ]
    : replacing({ first: element.from, last: foreign }, '');
  return [...head, ...removal];
}

/**
 * MyISAM numbers each group of rows from 1 if no key begins with the AUTO_INCREMENT column. InnoDB
 * refuses such a table too, but its error names neither the cause nor a remedy.
 */
export function groupedNumbersRefusal(statement: Statement): Refusal | null {
  if (enginesOf(statement).length === 0) return null;
  const elements = elementsOf(statement);
  const column = elements.find(
    ({ from, to }) => findIn(statement, { from: from + 1, to }, 'auto_increment') !== null,
  );
  if (column === undefined || findIn(statement, column, 'key', 'unique') !== null) return null;
  const nameAt = (at: number): string => fromUtf8(latin1(statement.name(at))).toLowerCase();
  const positions = elements
    .filter((one) => keyWords.test(statement.word(one.from)))
    .map((key) => statement.listed({ from: bracketIn(statement, key) + 1, to: key.to }))
    .map((parts) => parts.findIndex((at) => nameAt(at) === nameAt(column.from)));
  if (positions.includes(0) || positions.every((position) => position === -1)) return null;
  return refuse('PROXY_STATEMENT_REFUSED', {
    what: 'an AUTO_INCREMENT column that is not the first column of a key',
    reason:
      'MyISAM numbers each group of rows from 1, which InnoDB cannot do, and binraft replicates no other engine',
    instead: groupedNumbersRemedy,
  });
}

function bracketIn(statement: Statement, { from, to }: Element): number {
  let at = from;
  while (at < to && statement.mark(at) !== '(') at += 1;
  return at;
}
