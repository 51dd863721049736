import { declaredAsUtf8, type LoggedSql, SqlMode } from './logged-sql.ts';
import {
  isToken,
  type LoggedToken,
  loggedTokens,
  printedName,
  readPrintedName,
} from './statement-text.ts';

// MySQL logs its own text in place of CREATE TABLE … SELECT, CREATE TABLE … LIKE a temporary table,
// and a CREATE TABLE that gets an invisible key (`store_create_info` in `sql/sql_show.cc`). That
// text is in UTF-8 and has backslash escapes, whatever the settings of the session are.

export interface PrintedTable {
  /** The same text, with the settings under which it must be read. */
  readonly statement: LoggedSql;
  readonly schema: string;
  readonly name: string;
  /** The tokens of each column, and then of each key and constraint. */
  readonly definitions: readonly (readonly LoggedToken[])[];
  /** The tokens of the table options and partitions. */
  readonly options: readonly LoggedToken[];
  /** The offset in the text after the parenthesis that ends the definitions. */
  readonly optionsAt: number;
}

const printedHead = new RegExp(
  `^CREATE TABLE (?:IF NOT EXISTS )?(?:(${printedName})\\.)?(${printedName}) \\(\\n  (?! )`,
);
const invisibleKey =
  /^[`"]?my_row_id[`"]? bigint unsigned NOT NULL AUTO_INCREMENT \/\*!80023 INVISIBLE \*\/,\n/;

/** Null for any text that a client may have sent, such as the output of SHOW CREATE TABLE. */
export function readPrintedTable(logged: LoggedSql): PrintedTable | null {
  const [head, schema, name = ''] = printedHead.exec(logged.text) ?? [];
  if (head === undefined) return null;
  const statement = declaredAsUtf8(withEscapes(logged));
  const tokens = loggedTokens(statement).filter(({ start }) => start >= head.length);
  const closingAt = tokens.findIndex(({ depth }) => depth === 0);
  const closing = tokens[closingAt];
  if (closing === undefined || logged.text[closing.start - 1] !== '\n') return null;
  const table = {
    statement,
    schema: schema === undefined ? logged.schema : readPrintedName(schema),
    name: readPrintedName(name),
    definitions: splitAtCommas(tokens.slice(0, closingAt)),
    options: tokens.slice(closingAt + 1),
    optionsAt: closing.end,
  };
  return isPrintedByServer(table) ? table : null;
}

function isPrintedByServer({ statement, definitions, options }: PrintedTable): boolean {
  const has = (...words: readonly string[]): boolean =>
    options.some((_, from) => words.every((word, at) => isToken(options[from + at], word)));
  if (has('start', 'transaction')) return true;
  if (statement.copiesTemporaryTable) return !has('charset');
  const firstColumn = statement.text.slice(definitions[0]?.[0]?.start);
  // SHOW CREATE TABLE prints both the engine and the character set.
  return invisibleKey.test(firstColumn) && !(has('engine') && has('charset'));
}

function withEscapes(statement: LoggedSql): LoggedSql {
  if (!statement.text.includes('\\')) return statement;
  return { ...statement, sqlMode: statement.sqlMode & ~SqlMode.noBackslashEscapes };
}

function splitAtCommas(tokens: readonly LoggedToken[]): readonly (readonly LoggedToken[])[] {
  const parts: LoggedToken[][] = [[]];
  for (const token of tokens) {
    if (isToken(token, ',') && token.depth === 1) parts.push([]);
    else parts.at(-1)?.push(token);
  }
  return parts;
}
