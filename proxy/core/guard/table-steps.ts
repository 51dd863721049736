import { latin1 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import type { OwnAnswer, Script } from '../own-statements.ts';
import { type ScriptSteps, withCommand, withoutAnsiMode, withSettings } from './script-steps.ts';

// What a script asks the server about a table. Names are as the session must write them, with one
// character for each byte.

export interface TableColumn {
  readonly name: string;
  readonly type: string;
  readonly isKey: boolean;
  readonly extra: string;
}

const showInvisibleKeys = 'show_gipk_in_create_table_and_information_schema';

/** Empty when the table does not exist. */
export function* columnsOf(table: string): ScriptSteps<readonly TableColumn[]> {
  const { rows } = yield* showing(withCommand(null, `SHOW COLUMNS FROM ${table}`));
  return rows.map(([name = '', type = '', , key, , extra = '']) => ({
    name,
    type,
    isKey: key === 'PRI',
    extra,
  }));
}

export function* definitionOf(table: string): ScriptSteps<string> {
  const { rows } = yield* showing(withoutAnsiMode(`SHOW CREATE TABLE ${table}`));
  return rows[0]?.[1] ?? '';
}

/** The value of an expression, in the character set in which the session writes. */
export function* textOf(expression: string): ScriptSteps<string> {
  const select = `SELECT ${expression} LIMIT 1`;
  const { rows } = yield* withSettings({ character_set_results: '@@character_set_client' }, select);
  return rows[0]?.[0] ?? '';
}

/** The decoded name of a table. `names` are its one or two parts, as the client wrote them. */
export function* decodedName(names: readonly string[]): ScriptSteps<TableName> {
  const asUtf8 = (texts: readonly string[]): string =>
    `SELECT ${texts.map((text) => `CAST(CONVERT(${text} USING utf8mb4) AS BINARY)`).join()} LIMIT 1`;
  const characterSet = (yield asUtf8(['@@character_set_client'])).rows[0]?.[0] ?? '';
  const parts = ['DATABASE()', ...names.map((one) => nameLiteral(one, characterSet))].slice(-2);
  const [row = []] = (yield asUtf8(parts)).rows;
  const [schema = '', name = ''] = row.map((part) => new TextDecoder().decode(latin1(part)));
  return { schema, name };
}

/** A string with the value of a name that the client wrote. */
export function nameLiteral(name: string, characterSet: string): string {
  return `_${characterSet} X'${latin1(withoutQuotes(name)).toHex()}'`;
}

export function withoutQuotes(name: string): string {
  const quote = name.charAt(0);
  return quote === '`' || quote === '"' ? name.slice(1, -1).replaceAll(quote + quote, quote) : name;
}

/** The server decides which spellings name the same column. */
export function* isAmong(
  column: TableColumn,
  names: readonly (string | null)[],
): ScriptSteps<boolean> {
  for (const name of names.filter((one) => one !== null)) {
    const answer = yield `SELECT t.${name} FROM (SELECT 1 AS ${quoteName(column.name)}) AS t`;
    if (answer.error === null) return true;
  }
  return false;
}

/** Runs a SHOW so that it hides no key, and prints names as the session must write them. */
function* showing(script: Script): ScriptSteps<OwnAnswer> {
  const isHidden = (yield `SELECT @@${showInvisibleKeys} LIMIT 1`).rows[0]?.[0] === '0';
  const settings = {
    character_set_results: '@@character_set_client',
    ...(isHidden && { [showInvisibleKeys]: 'ON' }),
  };
  return yield* withSettings(settings, script);
}
