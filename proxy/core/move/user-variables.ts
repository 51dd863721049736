import { fromLatin1, utf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import type { Dialogue } from './system-variables.ts';

const userValueBytesMax = 64 * 1024;
const unknownVariable = 'it has a user variable whose name binraft has not seen';

/**
 * Looks for the `count` variables of a session under these names, and overwrites them afterwards.
 * Returns the statements that restore them, or why the session cannot move.
 */
export function* readUserVariables(
  names: readonly string[],
  count: number,
): Dialogue<readonly string[] | string> {
  if (count === 0) return [];
  const candidates = [...new Set(names)].map(variableSql);
  const [[exist = ''] = []] =
    yield `SELECT CONCAT(${["''", ...candidates.map(existsSql)].join(', ')})`;
  const variables = candidates.filter((_, at) => exist[at] === '1');
  if (variables.length < count) return unknownVariable;
  const assignments: string[] = [];
  for (const variable of variables) {
    const assignment = yield* userAssignment(variable);
    if (assignment === null) return `a user variable has more than ${userValueBytesMax} bytes`;
    assignments.push(assignment);
  }
  // Two names that differ in case or accents are one variable, and end up with the same number.
  yield `SET ${variables.map((variable, at) => `${variable} = ${at}`).join(', ')}`;
  const [[numbers = ''] = []] = yield `SELECT CONCAT_WS(',', ${variables.join(', ')})`;
  return new Set(numbers.split(',')).size === count ? assignments : unknownVariable;
}

/** The node of the new primary recognises `@binraft_confirm_once` only without quotes. */
function variableSql(name: string): string {
  return `@${/^\w+$/.test(name) ? name : quoteName(fromLatin1(utf8(name)))}`;
}

/** Only a variable that does not exist takes its type from the expression around it. */
function existsSql(variable: string): string {
  return `(${variable} IS NOT NULL OR CHARSET(${variable}) = CHARSET(COALESCE(${variable})))`;
}

function typeSql(value: string): string {
  return `JSON_TYPE(JSON_EXTRACT(JSON_ARRAY(${value}), '$[0]'))`;
}

/**
 * Returns the statement that gives a user variable its value and its type; null if the value is too
 * large. The type decides how a value compares and computes later, also when the value is NULL.
 */
function* userAssignment(variable: string): Dialogue<string | null> {
  const [[bytes = '', characterSet, collation] = []] =
    yield `SELECT LENGTH(${variable}), CHARSET(${variable}), COLLATION(${variable})`;
  if (Number(bytes) > userValueBytesMax) return null;
  const isNull = bytes === '';
  // The node of a replica accepts only a literal for this variable.
  if (isNull && variable.toLowerCase() === '@binraft_stale_ms') return `SET ${variable} = NULL`;
  const typed = isNull ? `IFNULL(${variable}, 0)` : variable;
  // A cast would round some doubles, so a number is read as the server prints it.
  const numberSql = characterSet === 'binary' ? `, ${typeSql(typed)}, ${variable}` : '';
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
