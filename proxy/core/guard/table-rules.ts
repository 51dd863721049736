import { type Refusal, refuse } from './refusal.ts';
import type { Statement, TableReference } from './statement.ts';

/** The writable tables of `mysql`: they are replicated, and the cluster does not depend on them. */
const openTables: ReadonlySet<string> = new Set([
  'time_zone',
  'time_zone_leap_second',
  'time_zone_name',
  'time_zone_transition',
  'time_zone_transition_type',
  'help_category',
  'help_keyword',
  'help_relation',
  'help_topic',
  'engine_cost',
  'server_cost',
]);
/** These tables of `performance_schema` decide whether a node sees what sessions hold. */
const watchTables: ReadonlySet<string> = new Set([
  'setup_actors',
  'setup_consumers',
  'setup_instruments',
]);

const threadsRefusal: Refusal = refuse('PROXY_SYSTEM_TABLE', {
  what: 'a write lock on performance_schema.threads',
  reason: 'the node must read this table to find the sessions that block a change of the primary',
  instead: 'update it without LOCK TABLES',
});

/** Returns the token indexes of the tables that a statement writes to. */
type Targets = (statement: Statement) => readonly number[];

const afterModifiers =
  (...modifiers: readonly string[]): Targets =>
  (statement) => [statement.after(1, ...modifiers)];

/** Finds the tables between the first word and one of `ends`, including joined tables. */
const listedUpTo =
  (...ends: readonly string[]): Targets =>
  (statement) =>
    statement.listed(
      { from: statement.after(1, ...openingWords), to: statement.find(1, ...ends) },
      ...openingWords,
    );

const openingWords = [
  'from',
  'ignore',
  'join',
  'low_priority',
  'quick',
  'using',
  'table',
  'tables',
  'to',
  'exists',
];

export const writers: ReadonlyMap<string, Targets> = new Map<string, Targets>([
  ['insert', afterModifiers('low_priority', 'delayed', 'high_priority', 'ignore', 'into')],
  ['replace', afterModifiers('low_priority', 'delayed', 'into')],
  ['truncate', afterModifiers('table')],
  ['update', updatedTables],
  ['delete', deletedTables],
  ['load', (statement) => [statement.find(1, 'into') + 2]],
  ['lock', lockedForWriting],
  ['rename', (statement) => (statement.word(1) === 'user' ? [] : listedUpTo()(statement))],
  ['drop', droppedTables],
  ['create', definedTable],
  ['alter', definedTable],
]);

/** Refuses writes to system tables that hold the state of the cluster or of one server. */
export function tableRefusal(statement: Statement): Refusal | null {
  const verb = statement.word(0);
  const isSchema = /^(?:database|schema)$/.test(statement.word(1));
  const { isLoadingDump, schema } = statement.context;
  // A dump has CREATE DATABASE IF NOT EXISTS, which fails without write access to the schema.
  if (isSchema && (verb !== 'create' || isLoadingDump)) {
    const at = statement.after(2, 'if', 'not', 'exists');
    return statement.name(at).toLowerCase() === 'mysql' ? systemRefusal('mysql') : null;
  }
  const isAboutAccount = /^(?:user|role)$/.test(statement.word(1));
  // The dump would replace this server's system tables, views and programs, perhaps with those of
  // another version.
  if (isLoadingDump && !isSchema && !isAboutAccount && /^(?:mysql|sys)$/.test(schema)) {
    return systemRefusal(schema);
  }
  for (const at of writers.get(verb)?.(statement) ?? []) {
    const refusal = targetRefusal(statement, statement.table(at));
    if (refusal !== null) return refusal;
  }
  return null;
}

function targetRefusal(statement: Statement, target: TableReference): Refusal | null {
  const { schema, table } = target;
  if (schema === 'mysql' && !openTables.has(table) && table !== '')
    return systemRefusal(`mysql.${table}`);
  if (statement.word(0) === 'lock' && schema === 'performance_schema' && table === 'threads')
    return threadsRefusal;
  return stopsWatching(statement, target) ? watchRefusal(table) : null;
}

/** Tables that are only joined are left out, if each assignment names its table. */
function updatedTables(statement: Statement): readonly number[] {
  const setAt = statement.find(1, 'set');
  const columns = statement.listed({
    from: setAt + 1,
    to: statement.find(setAt, 'where', 'order', 'limit'),
  });
  const tables = listedUpTo('set')(statement);
  if (columns.length === 0 || columns.some((at) => statement.mark(at + 1) !== '.')) return tables;
  const names = columns.map((at) => statement.name(statement.mark(at + 3) === '.' ? at + 2 : at));
  return namedBy(statement, tables, names);
}

/** `DELETE a FROM a JOIN b` and `DELETE FROM a USING a JOIN b` only read `b`. */
function deletedTables(statement: Statement): readonly number[] {
  const firstAt = statement.after(1, ...openingWords);
  const sourcesAt = statement.find(firstAt, 'from', 'using', 'where', 'order', 'limit');
  const targets = statement.listed({ from: firstAt, to: sourcesAt });
  const isJoin = /^(?:from|using)$/.test(statement.word(sourcesAt));
  if (!isJoin) return targets;
  const to = statement.find(sourcesAt, 'where');
  const names = targets.map((at) => statement.table(at).table || statement.name(at));
  return namedBy(statement, statement.listed({ from: sourcesAt + 1, to }, 'join'), names);
}

/** Returns the tables whose name or alias is in `names`. */
function namedBy(
  statement: Statement,
  tables: readonly number[],
  names: readonly string[],
): readonly number[] {
  return tables.filter((at) => {
    const alias = statement.name(statement.after(statement.afterName(at), 'as'));
    return names.includes(statement.table(at).table) || names.includes(alias);
  });
}

function lockedForWriting(statement: Statement): readonly number[] {
  const begins = statement.listed({ from: 2, to: statement.tokens.length });
  return begins.filter((begin, index) => {
    const end = begins[index + 1] ?? statement.tokens.length;
    const write = statement.find(begin, 'write');
    return write < end;
  });
}

/** Ignores temporary tables, which belong to the session. */
function droppedTables(statement: Statement): readonly number[] {
  if (statement.word(1) === 'index') return [statement.find(1, 'on') + 1];
  if (!/^(?:tables?|view)$/.test(statement.word(1))) return [];
  const from = statement.after(2, 'if', 'exists');
  return statement.listed({ from, to: statement.tokens.length });
}

/** The table's name follows `TABLE`, `VIEW`, or the `ON` of an index. */
function definedTable(statement: Statement): readonly number[] {
  const kind = statement.kindAt;
  if (statement.word(kind) === 'index') return [statement.find(kind, 'on') + 1];
  const isTable = /^(?:table|view)$/.test(statement.word(kind));
  if (!isTable || statement.word(kind - 1) === 'temporary') return [];
  return [statement.after(kind + 1, 'if', 'not', 'exists')];
}

/** Enabling more instruments or consumers does no harm. */
function stopsWatching(statement: Statement, { schema, table }: TableReference): boolean {
  if (schema !== 'performance_schema' || !watchTables.has(table)) return false;
  if (table === 'setup_actors' || statement.word(0) !== 'update') return true;
  const assignments = statement.tokens.slice(0, statement.find(1, 'where'));
  return !assignments.some(({ text }) => text.toLowerCase() === 'yes');
}

function systemRefusal(what: string): Refusal {
  return {
    ...refuse('PROXY_SYSTEM_TABLE', {
      what: `writing to ${what}`,
      reason: 'the nodes keep their accounts and replication state in the schema mysql',
      instead:
        'for accounts use CREATE USER, ALTER USER, DROP USER and GRANT; for data another schema',
    }),
    isSkippedInDumps: true,
  };
}

function watchRefusal(table: string): Refusal {
  return refuse('PROXY_SYSTEM_TABLE', {
    what: `switching off in performance_schema.${table}`,
    reason: 'the node needs it to see the locks and the state of sessions',
    instead: "only SET ENABLED = 'YES' is allowed",
  });
}
