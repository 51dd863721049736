import { readDdlHead } from '../../../mysql-bridge/formats/sql/ddl-head.ts';
import { schemaObjectKinds } from '../../../mysql-bridge/formats/sql/object-kinds.ts';
import type { ParsedSql } from './parsed-sql.ts';

/** A name as a statement has it. `schema` is null if the statement relies on the current one. */
export interface WrittenName {
  readonly schema: string | null;
  readonly name: string;
}

/** What a statement creates, changes or writes to, as far as its first words tell. */
export interface StatementTarget extends WrittenName {
  /** `schema`, `table`, `view`, `trigger`, `procedure`, `function`, `event`, `user`, … */
  readonly kind: string;
  /** Index of the word that gives the kind; 0 if the verb implies it. */
  readonly kindAt: number;
  /** Index of the first token of the name. */
  readonly nameAt: number;
  /** Index of the first token after the name. */
  readonly afterName: number;
}

const kinds: readonly string[] = [...schemaObjectKinds, 'schema', 'sequence', 'user'];
const writeModifiers = ['low_priority', 'delayed', 'high_priority', 'quick', 'ignore', 'into'];

/** Null for statements without one named target, such as SET, SELECT, CALL and GRANT. */
export function targetOf(sql: ParsedSql): StatementTarget | null {
  switch (sql.word(0)) {
    case 'insert':
    case 'replace':
    case 'update':
      return targetAt(sql, 'table', 0, sql.skip(1, ...writeModifiers));
    case 'delete': {
      const at = sql.skip(1, ...writeModifiers);
      // With USING, the names after FROM may be aliases.
      const hasOneTable = sql.word(at) === 'from' && sql.find(sql.rest(at), 'using') === -1;
      return hasOneTable ? targetAt(sql, 'table', 0, at + 1) : null;
    }
    default:
      return definedTarget(sql);
  }
}

function definedTarget(sql: ParsedSql): StatementTarget | null {
  const head = readDdlHead((at) => sql.word(at) || sql.mark(at));
  if (head === null) return null;
  const { kindAt, nameAt } = head;
  const kind = head.kind === 'role' ? 'user' : head.kind;
  if (kind === 'index') return targetAt(sql, 'table', kindAt, sql.find(sql.rest(kindAt), 'on') + 1);
  return kinds.includes(kind) ? targetAt(sql, kind, kindAt, nameAt) : null;
}

function targetAt(
  sql: ParsedSql,
  kind: string,
  kindAt: number,
  nameAt: number,
): StatementTarget | null {
  const { schema, name } = nameAtIndex(sql, nameAt);
  if (name === '') return null;
  return { kind, kindAt, nameAt, schema, name, afterName: nameAt + (schema === null ? 1 : 3) };
}

export function nameAtIndex(sql: ParsedSql, at: number): WrittenName {
  if (sql.mark(at + 1) !== '.') return { schema: null, name: sql.name(at) };
  return { schema: sql.name(at), name: sql.name(at + 2) };
}

/** Reads `user` or `user@host`. `end` is the index of the first token after it. */
export function accountAt(
  sql: ParsedSql,
  at: number,
): { readonly account: string; readonly end: number } {
  if (sql.mark(at + 1) !== '@') return { account: `${sql.name(at)}@%`, end: at + 1 };
  let host = sql.name(at + 2);
  let end = at + 3;
  // An unquoted host such as 10.0.0.1 is several tokens.
  for (; sql.mark(end) === '.' && sql.isAttached(end); end += 2) host += `.${sql.name(end + 1)}`;
  return { account: `${sql.name(at)}@${host.toLowerCase()}`, end };
}

/** True for a statement whose body may contain semicolons. */
export function definesProgram(sql: ParsedSql): boolean {
  if (!/^(?:create|alter)$/.test(sql.word(0))) return false;
  return /^(?:procedure|function|trigger|event)$/.test(targetOf(sql)?.kind ?? '');
}

/** Names an object in messages and in the progress table, as in `table shop.orders`. */
export function objectLabel(kind: string, schema: string, name: string): string {
  return kind === 'schema' ? `schema ${schema}` : `${kind} ${schema}.${name}`;
}

/** Every server has its own copy of these schemas. */
export function isSystemSchema(schema: string): boolean {
  return /^(?:mysql|sys|information_schema|performance_schema|ndbinfo|binraft_(?:import|move))$/i.test(
    schema,
  );
}
