import type { Definers } from './accounts.ts';
import { missingFunctionsIn, replaceCollations, wasBuiltIn } from './other-dialects.ts';
import type { ParsedSql } from './parsed-sql.ts';
import { keepCollations, removeIgnoredClauses, utf8mb4CollationOf } from './source-defaults.ts';
import { accountAt, type StatementTarget } from './statement-target.ts';
import { type AdaptedDefinition, TableDefinition } from './table-definition.ts';

export interface DefinitionContext {
  readonly definers: Definers;
  /** The stored functions that the input has created, in lower case. */
  readonly functions: ReadonlySet<string>;
  /** True if the statement was copied from another server, where its events may still run. */
  readonly isCopy: boolean;
  /** The import follows its source until a cutover. */
  readonly isFollowing?: boolean | undefined;
  /** The `VERSION()` of the server that the statement was written for, if that is known. */
  readonly sourceVersion?: string | undefined;
  /** The source's default collation for utf8mb4, if its version does not tell it. */
  readonly utf8mb4Collation?: string | undefined;
}

/** Edits a CREATE or ALTER statement where the cluster would refuse it as it is written. */
export function adaptDefinition(
  sql: ParsedSql,
  target: StatementTarget,
  context: DefinitionContext,
): AdaptedDefinition {
  const collation = replaceCollations(sql) ? ["uses MySQL's nearest collation"] : [];
  const { sourceVersion = '', utf8mb4Collation = utf8mb4CollationOf(sourceVersion) } = context;
  const kept = keepCollations(sql, utf8mb4Collation);
  if (target.kind === 'table') removeIgnoredClauses(sql, target, sourceVersion);
  const { refusal, notes } = adaptByKind(sql, target, context);
  return { refusal, notes: [...notes, ...collation, ...kept] };
}

function adaptByKind(
  sql: ParsedSql,
  target: StatementTarget,
  context: DefinitionContext,
): AdaptedDefinition {
  switch (target.kind) {
    case 'sequence':
      return { refusal: 'MySQL has no sequences', notes: [] };
    case 'schema':
      return { refusal: null, notes: removeEncryption(sql, target) };
    case 'table':
      if (sql.word(target.kindAt) === 'index') return { refusal: null, notes: [] };
      return new TableDefinition(sql, target).adapt();
    default:
      return adaptProgram(sql, target, context);
  }
}

function removeEncryption(sql: ParsedSql, target: StatementTarget): readonly string[] {
  const option = sql.find(sql.rest(target.afterName), 'encryption');
  const value = option + (sql.mark(option + 1) === '=' ? 2 : 1);
  if (option === -1 || !/^y$/i.test(sql.name(value))) return [];
  sql.replace(value, "'N'");
  return ['imported without encryption at rest'];
}

/** Adapts a view, trigger, procedure, function or event. */
function adaptProgram(
  sql: ParsedSql,
  target: StatementTarget,
  { definers, functions, isCopy, isFollowing, sourceVersion = '' }: DefinitionContext,
): AdaptedDefinition {
  const notes: string[] = [];
  const missing = missingFunctionsIn(sql).filter((name) => !functions.has(name));
  const calls = `calls ${missing.join('(), ').toUpperCase()}(), which MySQL does not have`;
  const hasWorked = missing.some((name) => wasBuiltIn(name, sourceVersion));
  if (missing.length > 0 && (target.kind === 'view' || hasWorked)) return { refusal: calls, notes };
  if (missing.length > 0)
    notes.push(`${calls}, so it fails unless a stored function has that name`);

  const definer = sql.find({ from: 1, to: target.kindAt }, 'definer');
  if (definer !== -1 && sql.mark(definer + 1) === '=' && sql.word(definer + 2) !== 'current_user') {
    const { account, end } = accountAt(sql, definer + 2);
    if (!definers.has(account)) {
      sql.remove({ from: definer + 3, to: end });
      sql.replace(definer + 2, 'CURRENT_USER');
      notes.push(`the definer is the importing account instead of ${account}`);
    }
  }
  if (target.kind === 'event' && isCopy) {
    const state = sql.find(sql.rest(target.afterName), 'enable', 'do');
    if (sql.word(state) === 'enable') {
      sql.replace(state, 'DISABLE');
      notes.push(
        isFollowing
          ? 'disabled until binraft cutover enables it'
          : 'disabled; run ALTER EVENT … ENABLE when the old server has stopped',
      );
    }
  }
  return { refusal: null, notes };
}
