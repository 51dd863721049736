import type { ParsedSql, TokenRange } from './parsed-sql.ts';
import type { StatementTarget } from './statement-target.ts';

// The same definition can mean something else to a newer server. These edits keep its meaning.

export const oldUtf8mb4Collation = 'utf8mb4_general_ci';
const newUtf8mb4Collation = 'utf8mb4_0900_ai_ci';
const textType = /^(?:(?:var)?char(?:acter)?|varying|long|(?:tiny|medium|long)?text|enum|set)$/;

/** The collation that `CHARACTER SET utf8mb4` selects on a server with this `VERSION()`. */
export function utf8mb4CollationOf(version: string): string {
  // The versions of MariaDB that have another default always print the collation.
  return /^5\.|^1[01]\.|mariadb/i.test(version) ? oldUtf8mb4Collation : newUtf8mb4Collation;
}

/** A place where a statement names utf8mb4 and leaves the collation to the server. */
export interface ImpliedCollation {
  /** The token after which COLLATE belongs. */
  readonly at: number;
  readonly isExpression: boolean;
}

export function impliedCollations(sql: ParsedSql): readonly ImpliedCollation[] {
  const found: ImpliedCollation[] = [];
  for (let at = 2; at < sql.length; at += 1) {
    const clause = /^utf8mb4$/i.test(sql.name(at)) ? clauseStart(sql, at) : null;
    if (clause === null) continue;
    const scope = scopeOf(sql, at);
    if (/^(?:cast|convert|char)$/.test(sql.word(scope.from - 2))) {
      if (sql.word(scope.to + 1) !== 'collate') found.push({ at: scope.to, isExpression: true });
    } else if (lacksCollation(sql, { from: clause, to: at + 1 }, scope))
      found.push({ at, isExpression: false });
  }
  return found;
}

/** Writes the source's default collation wherever it is implied. Returns notes for the user. */
export function keepCollations(sql: ParsedSql, collation: string): readonly string[] {
  if (collation === newUtf8mb4Collation) return [];
  const implied = impliedCollations(sql);
  for (const { at } of implied) {
    const gap = sql.isAttached(at + 1) && sql.mark(at + 1) === '' ? ' ' : '';
    sql.replace(at, `${sql.written(at)} COLLATE ${collation}${gap}`);
  }
  if (!implied.some(({ isExpression }) => isExpression)) return [];
  return [`conversions to utf8mb4 now say COLLATE ${collation}, the source's default`];
}

/** The index of the CHARSET, CHARACTER SET or USING before this token; null if there is none. */
function clauseStart(sql: ParsedSql, at: number): number | null {
  const last = at - (sql.mark(at - 1) === '=' ? 2 : 1);
  if (/^(?:charset|using)$/.test(sql.word(last))) return last;
  return sql.word(last) === 'set' && /^char(?:acter)?$/.test(sql.word(last - 1)) ? last - 1 : null;
}

/** The contents of the innermost parentheses around a token, or else its whole statement. */
function scopeOf(sql: ParsedSql, at: number): TokenRange {
  let from = at;
  while (from > 0 && !/[(;]/.test(sql.mark(from - 1)))
    from = sql.mark(from - 1) === ')' ? sql.opening(from - 1) : from - 1;
  const to = sql.topLevel(sql.rest(at)).find((index) => /[);]/.test(sql.mark(index)));
  return { from, to: to ?? sql.length };
}

function lacksCollation(sql: ParsedSql, clause: TokenRange, scope: TokenRange): boolean {
  const before = clause.from - 1;
  if (sql.word(before) === 'set') return false;
  // BINARY after a type selects the collation utf8mb4_bin.
  if (sql.word(before) === 'binary' || sql.word(clause.to) === 'binary') return false;
  const type = sql.mark(before) === ')' ? sql.opening(before) - 1 : before;
  const isName = /^(?:table|database|schema|exists)$/.test(sql.word(type - 1));
  if (textType.test(sql.word(type)) && !isName && sql.mark(type - 1) !== '.') {
    const [attributes = scope] = sql.items({ from: clause.to, to: scope.to });
    const next = sql.find(attributes, 'collate', 'begin', 'return');
    return sql.word(next) !== 'collate' && sql.word(type - 1) !== 'returning';
  }
  // What remains is an option of a table or a schema, or the character set of a file.
  const object = sql.find({ from: scope.from, to: clause.from }, 'table', 'database', 'schema');
  const query = sql.find({ from: object + 1, to: scope.to }, 'select');
  if (object === -1 || (query !== -1 && query < clause.from)) return false;
  return sql
    .items({ from: object, to: query === -1 ? scope.to : query })
    .filter((item) => sql.find(item, 'add', 'modify', 'change') === -1)
    .every((item) => sql.find(item, 'collate') === -1);
}

/**
 * Removes the clauses of a table or an index that this version of MySQL parses and ignores. A newer
 * server would enforce them.
 */
export function removeIgnoredClauses(
  sql: ParsedSql,
  target: StatementTarget,
  version: string,
): void {
  if (!/^[58]\./.test(version) || /mariadb/i.test(version)) return;
  const ignoresChecks = /^5\.|^8\.0\.(?:\d|1[0-5])\b/.test(version);
  const isIndex = sql.word(target.kindAt) === 'index';
  const clean = (list: TokenRange): void => {
    const items = sql.items(list);
    const checks = items.filter((item) => ignoresChecks && isCheckConstraint(sql, item));
    for (const item of items) {
      const open = sql.skip(item.from, 'add', 'column');
      if (sql.mark(open) === '(') clean({ from: open + 1, to: sql.closing(open) });
      else removeColumnConstraints(sql, item, ignoresChecks);
      const isKey = isIndex || sql.find(item, 'key', 'index', 'unique') !== -1;
      if (isKey && version.startsWith('5.')) removeDescending(sql, item);
    }
    if (checks.length > 0) sql.removeItems(items, checks);
  };
  clean(sql.rest(target.afterName));
}

function isCheckConstraint(sql: ParsedSql, item: TokenRange): boolean {
  const first = sql.word(sql.skip(item.from, 'add'));
  return /^(?:check|constraint)$/.test(first) && sql.mark(sql.find(item, 'check') + 1) === '(';
}

function removeColumnConstraints(sql: ParsedSql, item: TokenRange, ignoresChecks: boolean): void {
  const check = sql.find(item, 'check');
  if (ignoresChecks && check !== -1 && sql.mark(check + 1) === '(')
    sql.remove({ from: check, to: sql.closing(check + 1) + 1 });
  const references = sql.find(item, 'references');
  if (references === -1 || sql.find(item, 'foreign') !== -1) return;
  const position = sql.find({ from: references + 2, to: item.to }, 'first', 'after');
  sql.remove({ from: references, to: position === -1 ? item.to : position });
}

function removeDescending(sql: ParsedSql, { from, to }: TokenRange): void {
  for (let at = from; at < to; at += 1) if (sql.word(at) === 'desc') sql.replace(at, '');
}
