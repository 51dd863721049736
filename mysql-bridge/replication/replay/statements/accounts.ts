import { declaredAsUtf8, type LoggedSql } from './logged-sql.ts';
import { edited, isToken, loggedTokens, stringLiteral } from './statement-text.ts';

// MySQL prints CREATE USER, ALTER USER and GRANT again for the binlog (`sql/sql_rewrite.cc`). Names
// are in UTF-8, and the other strings have the bytes that were stored, but the event names the
// session's character set.

/** What can follow a value of REQUIRE: the next value, or options and then a comment or the end. */
const afterTlsValue =
  " (?:ISSUER|CIPHER) '|(?: (?:WITH|PASSWORD|ACCOUNT|FAILED)[-A-Z_\\d ]+)?(?: (?:COMMENT|ATTRIBUTE) '|$)";
const tlsValue = new RegExp(` (SUBJECT|ISSUER|CIPHER) '(.*?)'(?=${afterTlsValue})`, 'gsy');

export function correctAccountStatement(logged: LoggedSql): LoggedSql {
  if (!isPrintedByServer(logged)) return logged;
  return withEmptyPasswords(withQuotedTlsValues(declaredAsUtf8(logged)));
}

/** A grant of roles and ALTER USER … DEFAULT ROLE are logged as the client sent them. */
function isPrintedByServer(logged: LoggedSql): boolean {
  if (logged.text.startsWith('GRANT '))
    return loggedTokens(declaredAsUtf8(logged)).some((token) => isToken(token, 'on'));
  if (logged.text.startsWith('ALTER USER '))
    return !loggedTokens(logged).some(
      (token, at, tokens) => isToken(token, 'default') && isToken(tokens[at + 1], 'role'),
    );
  return logged.text.startsWith('CREATE USER ');
}

/** MySQL puts these values between quotes without escaping anything. */
function withQuotedTlsValues(statement: LoggedSql): LoggedSql {
  const require = loggedTokens(statement).find((token) => isToken(token, 'require'));
  if (require === undefined) return statement;
  const options = statement.text
    .slice(require.end)
    .replaceAll(
      tlsValue,
      (_, name: string, value: string) => ` ${name} ${stringLiteral(value, statement)}`,
    );
  return { ...statement, text: statement.text.slice(0, require.end) + options };
}

/**
 * MySQL 8 logs an empty password as IDENTIFIED WITH alone, which also expires the password. Logs
 * and backups of 0.7.0 and earlier mark an empty password by naming its account twice.
 */
function withEmptyPasswords(statement: LoggedSql): LoggedSql {
  if (!statement.text.startsWith('ALTER')) return statement;
  const tokens = loggedTokens(statement);
  // Each clause is 'user'@'host' IDENTIFIED WITH 'plugin'.
  const clauses = tokens.flatMap(({ end }, at) =>
    isToken(tokens[at - 2], 'identified') && !isToken(tokens[at + 1], 'as')
      ? [{ end, text: statement.text.slice(tokens[at - 5]?.start, end) }]
      : [],
  );
  const marked = clauses.filter(
    ({ text }, at) => text === clauses[at - 1]?.text || text === clauses[at + 1]?.text,
  );
  return edited(
    statement,
    marked.map(({ end }) => ({ start: end, end, text: " AS ''" })),
  );
}
