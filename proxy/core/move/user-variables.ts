import { fromLatin1, utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { Dialogue } from './system-variables.ts';

export const userVariablesMax = 200;
export const userValueBytesMax: number = 64 * 1024;

/**
 * Returns the statement that gives a user variable its value and its type; null if the value is too
 * large. The type decides how a value compares and computes later, also when the value is NULL.
 */
export function* userAssignment(name: string): Dialogue<string | null> {
  // The node of the new primary recognises `@binraft_confirm_once` only without quotes.
  const variable = `@${/^\w+$/.test(name) ? name : quoteName(fromLatin1(utf8(name)))}`;
  const [[bytes = '', characterSet, collation] = []] =
    yield `SELECT LENGTH(${variable}), CHARSET(${variable}), COLLATION(${variable})`;
  if (Number(bytes) > userValueBytesMax) return null;
  const isNull = bytes === '';
  const typed = isNull ? `IFNULL(${variable}, 0)` : variable;
  const typeSql = `JSON_TYPE(JSON_EXTRACT(JSON_ARRAY(${typed}), '$[0]'))`;
  // A cast would round some doubles, so a number is read as the server prints it.
  const numberSql = characterSet === 'binary' ? `, ${typeSql}, ${variable}` : '';
  const [[hex, type = '', text = ''] = []] =
    yield `SELECT HEX(CAST(${variable} AS BINARY))${numberSql}`;
  const string = `_${characterSet} X'${hex}' COLLATE \`${collation}\``;
  const value = numberLiteral(type, isNull ? '0' : text) ?? string;
  return `SET ${variable} = ${isNull ? `IF(TRUE, NULL, ${value})` : value}`;
}

function numberLiteral(type: string, text: string): string | null {
  switch (type) {
    case 'INTEGER':
      return text;
    case 'UNSIGNED INTEGER':
      return `CAST(${text} AS UNSIGNED)`;
    case 'DECIMAL':
      return text.includes('.') ? text : `CAST(${text} AS DECIMAL(65))`;
    case 'DOUBLE':
      return text.includes('e') ? text : `${text}e0`;
    default:
      return null;
  }
}
