import type { ParsedSql, TokenRange } from '../core/parsed-sql.ts';
import type { WrittenObject } from '../watch/logged-writes.ts';
import type { FollowedDdl } from './classify-statement.ts';

// What DDL does to rows, although the binlog has no row events for it. Pure.

/** The result of these functions depends on chance, on the server or on the session. */
const unrepeatable =
  /^(?:uuid|uuid_short|rand|random_bytes|sysdate|connection_id|version|(?:current_|session_|system_)?user)$/;

const removingClause =
  /^(?:truncate|discard|reorganize|drop(?! (?:index|key|primary|foreign|check|constraint)$)) /;

/** Whether it fills a new column with values that another server may choose differently. */
export function addsUnrepeatableValues(ddl: FollowedDdl): boolean {
  const { sql } = ddl;
  return clausesOf(ddl)
    .filter(({ from }) => sql.word(from) === 'add')
    .some(({ from, to }) => {
      const name = sql.skip(from + 1, 'column');
      const tokens = indexesOf({ from: name + 1, to });
      const fallback = tokens.find((at) => sql.word(at) === 'default') ?? to;
      const isCall = (at: number): boolean =>
        sql.mark(at + 1) === '(' && unrepeatable.test(sql.word(at));
      const isSerial =
        sql.word(name + 1) === 'serial' && !/^(?:index|key|unique)$/.test(sql.word(name));
      return (
        isSerial ||
        tokens.some((at) => sql.word(at) === 'auto_increment' || (at > fallback && isCall(at)))
      );
    });
}

/**
 * Whether it may leave all definitions as they were, and still do harm when it runs twice. It then
 * exchanges a partition, or renames a column and gives the old name to another one.
 */
export function maySwapValues(ddl: FollowedDdl): boolean {
  const { sql } = ddl;
  const clauses = clausesOf(ddl);
  const names = clauses.map(({ from }) => columnNamesOf(sql, from));
  return (
    clauses.some(({ from }) => sql.word(from) === 'exchange') ||
    names.some(({ before, after }) => before !== after && names.some((one) => one.after === before))
  );
}

/** The objects whose contents it deletes or replaces, in whole or in part. */
export function removedBy(ddl: FollowedDdl): readonly WrittenObject[] {
  const { sql, target, schema, objects } = ddl;
  const verb = sql.word(0);
  const { kind, name } = target;
  if (kind === 'schema') return verb === 'drop' ? [{ schema, kind, name: '' }] : [];
  const tables = objects.map((one) => ({ ...one, kind: 'table' }));
  if (kind === 'view') return verb === 'create' && sql.word(1) !== 'or' ? [] : tables;
  if (kind !== 'table') return verb === 'drop' ? [{ schema, kind, name }] : [];
  const isWhole = /^(?:drop|truncate)$/.test(verb) && sql.word(target.kindAt) !== 'index';
  const isPart = clausesOf(ddl).some(({ from }) =>
    removingClause.test(`${sql.word(from)} ${sql.word(from + 1)}`),
  );
  return isWhole || isPart ? tables : [];
}

function columnNamesOf(sql: ParsedSql, clause: number): { before?: string; after: string | null } {
  const at = sql.skip(clause + 1, 'column');
  const nameAt = (index: number): string => sql.name(index).toLowerCase();
  if (/^(?:change|rename)$/.test(sql.word(clause)))
    return { before: nameAt(at), after: nameAt(sql.skip(at + 1, 'to')) };
  return { after: sql.word(clause) === 'add' ? nameAt(at + Number(sql.mark(at) === '(')) : null };
}

function clausesOf({ sql, target }: FollowedDdl): readonly TokenRange[] {
  const isAlterTable = sql.word(0) === 'alter' && target.kind === 'table';
  return isAlterTable ? sql.items(sql.rest(target.afterName)) : [];
}

function indexesOf({ from, to }: TokenRange): readonly number[] {
  return Array.from({ length: to - from }, (_, index) => from + index);
}
