import { concatBytes, latin1 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { StatusCode, statusValue } from '../../formats/binlog/query-status.ts';
import { isWord, objectAt } from '../../formats/sql/ddl-objects.ts';
import { createsRoutine, privilegedMark } from '../../formats/sql/routine-creator.ts';
import type { DdlToken } from '../../formats/sql/statement-tokens.ts';
import type { SqlRow } from '../../server/connection/sql-session.ts';
import { textOf } from '../../server/control/server-facts.ts';
import { declaredAsUtf8 } from '../replay/statements/logged-sql.ts';
import { edited, stringValue, type TextEdit } from '../replay/statements/statement-text.ts';
import { type Inquiry, type ReviewedStatement, readSql } from './reviewed-statement.ts';

// MySQL prints ALTER USER and GRANT again for the binlog, in UTF-8, and leaves something out of
// each. The grant tables have it. They can be read while the statement locks the privileges.

const passwordPlugins = /^(?:caching_sha2|sha256|mysql_native)_password$/;
const columnPrivileges: readonly string[] = ['select', 'insert', 'update', 'references'];
const expiredSql = 'SELECT password_expired AS expired FROM mysql.user WHERE User = ? AND Host = ?';
const columnGrantsSql = `SELECT User AS user, Host AS host, Column_name AS name, Column_priv AS granted
  FROM mysql.columns_priv WHERE Db = ? AND Table_name = ?`;

/**
 * MySQL 8 logs `IDENTIFIED BY ''` like `IDENTIFIED WITH plugin`, which also expires the password.
 */
export function emptyPasswordInquiry({ list, sql }: ReviewedStatement): Inquiry | null {
  if (list.word(0) !== 'alter' || list.word(1) !== 'user') return null;
  const { tokens } = readSql(declaredAsUtf8(sql));
  const valueAt = (at: number): string => stringValue(tokens[at]?.written ?? '', sql);
  // Each clause is 'user'@'host' IDENTIFIED WITH 'plugin'.
  const clauses = tokens.flatMap(({ end, text }, at) =>
    isWord(tokens[at - 2], 'identified') &&
    passwordPlugins.test(text) &&
    !isWord(tokens[at + 1], 'as')
      ? [{ end, account: [valueAt(at - 5), valueAt(at - 3)] }]
      : [],
  );
  if (clauses.length === 0) return null;
  return async (primary) => {
    const edits: TextEdit[] = [];
    for (const { account, end } of clauses) {
      const [row] = await primary.askUncommitted(expiredSql, account);
      if (textOf(row, 'expired') === 'N') edits.push({ start: end, end, text: " AS ''" });
    }
    return edits.length === 0 ? null : { kind: 'text', sql: edited(sql, edits) };
  };
}

/** `GRANT SELECT, SELECT (a)` is logged as `GRANT SELECT`. */
export function columnGrantInquiry({ list, sql }: ReviewedStatement): Inquiry | null {
  if (list.word(0) !== 'grant') return null;
  const { tokens } = readSql(declaredAsUtf8(sql));
  const onAt = list.find(0, 'on');
  const { schema, table } = objectAt(tokens, onAt + 1, sql.schema);
  const privileges = tablePrivileges(tokens.slice(0, onAt));
  const isOnTable = tokens[onAt + 3]?.kind !== 'mark' && isWord(tokens[onAt + 2], '.');
  if (privileges.length === 0 || !isOnTable) return null;
  return async (primary) => {
    const read = async (rows: Promise<readonly SqlRow[]>): Promise<Map<string, string>> =>
      columnGrantsOf(await rows, privileges);
    const after = await read(primary.askUncommitted(columnGrantsSql, [schema, table]));
    if (after.size === 0) return null;
    const before = await read(primary.ask(columnGrantsSql, [schema, table]));
    const added = new Set([...after].flatMap(([key, grant]) => (before.has(key) ? [] : [grant])));
    const start = tokens[0]?.end ?? 0;
    const text = Buffer.from(` ${[...added].join(', ')},`).toString('latin1');
    return added.size === 0
      ? null
      : { kind: 'text', sql: edited(sql, [{ start, end: start, text }]) };
  };
}

/**
 * An applier grants privileges on a new routine to the account that the event names, unless its
 * default roles have them. If the primary will grant none, the event must name no account.
 */
export function routineCreatorInquiry({ list, status }: ReviewedStatement): Inquiry | null {
  if (!createsRoutine(list)) return null;
  // The host gets one more character, with which it matches no account.
  const logged = statusValue(status, StatusCode.invoker) ?? Uint8Array.of(0, 0);
  const invoker = concatBytes([logged, latin1(' ')]);
  invoker[1 + (logged[0] ?? 0)] = logged.length - (logged[0] ?? 0) - 1;
  return async (primary) =>
    (await primary.sentText()).startsWith(privilegedMark) ? { kind: 'invoker', invoker } : null;
}

/** The privileges in this list that are for a whole table, and could also be for columns. */
function tablePrivileges(tokens: readonly DdlToken[]): readonly string[] {
  return columnPrivileges.filter((privilege) =>
    tokens.some(
      (token, at) => token.depth === 0 && isWord(token, privilege) && !isWord(tokens[at + 1], '('),
    ),
  );
}

/** Such as `SELECT (a)`, under a key that also names the account. */
function columnGrantsOf(rows: readonly SqlRow[], wanted: readonly string[]): Map<string, string> {
  return new Map(
    rows.flatMap((row) =>
      textOf(row, 'granted')
        .split(',')
        .filter((privilege) => wanted.includes(privilege.toLowerCase()))
        .map((privilege) => `${privilege.toUpperCase()} (${quoteName(textOf(row, 'name'))})`)
        .map((grant) => [JSON.stringify([row['user'], row['host'], grant]), grant] as const),
    ),
  );
}
