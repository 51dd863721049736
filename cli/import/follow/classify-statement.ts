import { usedSchemas } from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { characterSetOf } from '../../../mysql-bridge/formats/charsets/character-sets.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { type DdlStatement, readDdl } from '../../../mysql-bridge/formats/sql/ddl-objects.ts';
import type { DdlToken } from '../../../mysql-bridge/formats/sql/statement-tokens.ts';
import type { TableName } from '../../../mysql-bridge/formats/sql/table-sql.ts';
import { queryOf } from '../../../mysql-bridge/replication/replay/built-events.ts';
import {
  type LoggedSql,
  readLoggedSql,
} from '../../../mysql-bridge/replication/replay/statements/logged-sql.ts';
import {
  edited,
  loggedDialect,
  type TextEdit,
} from '../../../mysql-bridge/replication/replay/statements/statement-text.ts';
import { tokensOf, withoutTransaction } from '../../../node/changes/decode/statements.ts';
import { ParsedSql } from '../core/parsed-sql.ts';
import { objectLabel, type StatementTarget, targetOf } from '../core/statement-target.ts';
import type { SkipRule } from './follow-state.ts';
import type { ImportScope } from './import-scope.ts';
import { FollowStop } from './interruptions.ts';

// Decides whether a statement of the binlog is applied, is skipped, or stops the import. Pure.

/** A DDL statement, without the parts that are about objects outside the import. */
export interface FollowedDdl {
  readonly sql: ParsedSql;
  readonly target: StatementTarget;
  /** The schema of the target. */
  readonly schema: string;
  /** The current schema of the source's session. */
  readonly currentSchema: string;
  /** As in `table shop.orders`. */
  readonly what: string;
  /** The tables and views that it names. For other objects, the name may be empty. */
  readonly objects: readonly TableName[];
}

/** The patterns match the first words of a statement. */
const skipRules: readonly (readonly [SkipRule, RegExp])[] = [
  [
    'accounts',
    /^(?:grant|revoke|set (?:password|default)|(?:create|alter|drop|rename) (?:user|role)) /,
  ],
  ['maintenance', /^(?:analyze|optimize|repair|flush) /],
  ['temporary tables', /^drop temporary /],
  [
    'server objects',
    /^(?:create|alter|drop) (?:or replace )?(?:(?:undo )?tablespace|instance|logfile|spatial reference) /,
  ],
  ['server objects', /^create (?:aggregate )?function .* soname /],
];
const headWordsMax = 10;

/** Takes a QUERY event that neither begins nor ends a transaction. Throws `FollowStop`. */
export function classifyStatement(event: Buffer, scope: ImportScope): FollowedDdl | SkipRule {
  const logged = readLoggedSql(event);
  const { statusVariables, errorCode } = queryOf(event);
  const sql = parseLogged(logged);
  const head = Array.from({ length: headWordsMax }, (_, at) => `${sql.word(at)} `).join('');
  const [rule] = skipRules.find(([, pattern]) => pattern.test(head)) ?? [];
  if (rule !== undefined) return rule;
  const tokens = isDefinition(sql) ? tokensOf(logged, scope) : [];
  const ddl = readDdl(tokens, scope.stored(logged.schema));
  if (ddl === null) {
    const isOutside = usedSchemas(statusVariables)?.every((schema) => !scope.hasSchema(schema));
    if (isOutside === true) return 'not imported';
    const reason = `the source has logged a statement (${sql.word(0).toUpperCase()}) instead of the rows that it changed`;
    throw new FollowStop(reason, 'Make all sessions use binlog_format=ROW', 'copy');
  }
  const followed = withinScope(logged, { ddl, tokens, target: targetOf(sql) }, scope);
  if (followed === null) return 'not imported';
  if (errorCode === 0 || errorCode === ErrorNumber.unknownTable) return followed;
  const reason = `a change of ${followed.what} failed half-way at the source, with error ${errorCode}`;
  throw new FollowStop(reason, 'Finish or undo that change at the source', 'copy');
}

function parseLogged(logged: LoggedSql): ParsedSql {
  const dialect = { ...loggedDialect(logged), encoding: characterSetOf(logged.clientCollation) };
  return new ParsedSql(Buffer.from(logged.text, 'latin1'), dialect);
}

/** Only a session that logs statements logs a temporary table, or the query that fills a table. */
function isDefinition(sql: ParsedSql): boolean {
  if (sql.word(0) !== 'create') return /^(?:alter|drop|rename|truncate)$/.test(sql.word(0));
  if (sql.word(1) !== 'table') return sql.word(1) !== 'temporary';
  for (let at = 2; at < sql.length; at += 1) {
    const isQuery = /^(?:select .*|table .*|values row)$/.test(
      `${sql.word(at)} ${sql.word(at + 1)}`,
    );
    if (isQuery && sql.mark(at - 1) !== '.') return false;
  }
  return true;
}

interface ReadStatement {
  readonly ddl: DdlStatement;
  readonly tokens: readonly DdlToken[];
  readonly target: StatementTarget | null;
}

/** Null if the statement changes nothing that is imported. */
function withinScope(
  logged: LoggedSql,
  read: ReadStatement,
  scope: ImportScope,
): FollowedDdl | null {
  const { ddl, tokens } = read;
  const items = importedItems(read, scope);
  const objects = items
    .flatMap((item) => item.objects)
    .map((one) => ({ schema: one.schema, name: one.table }));
  const [first] = objects;
  if (first === undefined) return null;
  const isCreateTable = ddl.verb === 'create' && ddl.kind === 'table';
  const edits = isCreateTable ? withoutTransaction(tokens) : shortenedList(logged, ddl, items);
  const sql = parseLogged(edited(logged, edits));
  const target = targetOf(sql);
  if (target === null)
    throw new FollowStop('a DDL statement cannot be read', 'Avoid it until the cutover', 'copy');
  const { schema } = first;
  const what = objectLabel(target.kind, schema, target.name);
  return { sql, target, schema, currentSchema: logged.schema, what, objects };
}

function importedItems({ ddl, target }: ReadStatement, scope: ImportScope): DdlStatement['items'] {
  const { verb, kind } = ddl;
  const isImported = (schema: string, table: string): boolean => {
    if (kind === 'schema')
      return verb === 'create' ? scope.wantsSchema(schema) : scope.hasSchema(schema);
    const isProgram = (kind === 'program' || kind === 'trigger') && target !== null;
    if (isProgram && !scope.has(target.kind, schema, target.name)) return false;
    return scope.has('table', schema, table) && scope.has('view', schema, table);
  };
  return ddl.items.filter(({ objects }) => {
    const outside = objects.find(({ schema, table }) => !isImported(schema, table));
    const inside = objects.find(({ schema, table }) => isImported(schema, table));
    if (outside === undefined || inside === undefined) return inside !== undefined;
    const reason = `a statement moves rows between ${inside.schema}.${inside.table} and ${outside.schema}.${outside.table}, which is not imported`;
    throw new FollowStop(
      reason,
      'Import both tables, or avoid such moves until the cutover',
      'copy',
    );
  });
}

/** Keeps these items of a DROP or a RENAME. MySQL 5.7 also logs the DROP of an unknown table. */
function shortenedList(
  { text }: LoggedSql,
  { verb, kind, head, items }: DdlStatement,
  kept: DdlStatement['items'],
): readonly TextEdit[] {
  if (!/^(?:drop|rename) (?:table|view)$/.test(`${verb} ${kind}`)) return [];
  const list = kept.map(({ tokens }) => text.slice(tokens[0]?.start, tokens.at(-1)?.end));
  const start = items[0]?.tokens[0]?.start ?? 0;
  const end = items.at(-1)?.tokens.at(-1)?.end ?? 0;
  const condition = verb === 'drop' && head.at(-1)?.word !== 'exists' ? ' IF EXISTS ' : '';
  return [{ start, end, text: condition + list.join(', ') }];
}
