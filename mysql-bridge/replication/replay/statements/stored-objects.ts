import { hasMode, type LoggedSql, SqlMode } from './logged-sql.ts';
import { edited, inClientSet, isToken, loggedTokens, printedName } from './statement-text.ts';

// For a view, routine, trigger or event, MySQL logs a head of its own in UTF-8, and then the
// client's text. The object remembers the session's character set and SQL mode, so these settings
// must stay, and the head is converted to them.

const verb = '(?:CREATE|CREATE OR REPLACE|ALTER) ALGORITHM=[A-Z]+ |CREATE ';
const definer = `DEFINER=${printedName}@${printedName} `;
const objectName = `(?:IF NOT EXISTS )?${printedName}(?:\\.${printedName})?`;
const columnNames = ` ?\\(${printedName}(?:, ?${printedName})*\\)`;
const view = `SQL SECURITY [A-Z]+ VIEW ${objectName}(?:${columnNames})?`;
const routine = `(?:PROCEDURE|FUNCTION) ${objectName}`;
const printedHead = new RegExp(`^(${verb})(${definer})(${view}|(${routine}))?`);

/** After a routine's parameters: RETURNS, and then an indented line for each characteristic. */
const printedCharacteristics = /^[^\n]*\n(?: {4}[A-Z][^\n]*\n)*/;
const escapes: Readonly<Record<string, string>> = { 0: '\0', n: '\n', r: '\r', '\\': '\\' };

export function correctStoredObject(logged: LoggedSql): LoggedSql {
  const head = printedHead.exec(logged.text);
  if (head === null) return logged;
  const [whole, verbText, definerText = '', names = '', routineName] = head;
  // A definer that the client cannot spell is the event's invoker, or the one that a view had.
  const defaultDefiner = whole.startsWith('ALTER') ? '' : 'DEFINER=CURRENT_USER ';
  const parts = [
    verbText,
    inClientSet(definerText, logged) ?? defaultDefiner,
    inClientSet(names, logged) ?? names,
    logged.text.slice(whole.length),
  ];
  const statement = { ...logged, text: parts.join('') };
  return routineName === undefined ? statement : withConvertedCharacteristics(statement);
}

function withConvertedCharacteristics(statement: LoggedSql): LoggedSql {
  const start = loggedTokens(statement).find(
    (token) => isToken(token, ')') && token.depth === 0,
  )?.end;
  if (start === undefined) return statement;
  const printed = printedCharacteristics.exec(statement.text.slice(start))?.[0] ?? '';
  const text = hasMode(statement, SqlMode.noBackslashEscapes)
    ? printed.replaceAll(/\\(.)/g, (both, letter: string) => escapes[letter] ?? both)
    : printed;
  return edited(statement, [
    { start, end: start + printed.length, text: inClientSet(text, statement) ?? text },
  ]);
}
