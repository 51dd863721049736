import { type Refusal, refuse } from './refusal.ts';
import type { Statement, TableReference } from './statement.ts';

/**
 * Tables of `mysql` that are data like any other: nothing in the cluster rests on them, and they
 * are replicated.
 */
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
/** A node detects writes that bypass the log with these tables of `performance_schema`. */
const watchTables: ReadonlySet<string> = new Set([
  'setup_actors',
  'setup_consumers',
  'setup_instruments',
]);

/** Where the tables stand that a statement writes to, by its first word. */
type Targets = (statement: Statement) => readonly number[];

const behindModifiers =
  (...modifiers: readonly string[]): Targets =>
  (statement) => [statement.behind(1, ...modifiers)];

/** Those from the first word on to one of these, joined ones too. */
const listedUpTo =
  (...ends: readonly string[]): Targets =>
  (statement) =>
    statement.listed(
      { from: statement.behind(1, ...openingWords), to: statement.find(1, ...ends) },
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
  ['insert', behindModifiers('low_priority', 'delayed', 'high_priority', 'ignore', 'into')],
  ['replace', behindModifiers('low_priority', 'delayed', 'into')],
  ['truncate', behindModifiers('table')],
  ['update', updatedTables],
  ['delete', deletedTables],
  ['load', (statement) => [statement.find(1, 'into') + 2]],
  ['lock', lockedForWriting],
  ['rename', (statement) => (statement.word(1) === 'user' ? [] : listedUpTo()(statement))],
  ['drop', droppedTables],
  ['create', definedTable],
  ['alter', definedTable],
]);

/** Writing to what the cluster, or each server for itself, keeps in system tables. */
export function tableRefusal(statement: Statement): Refusal | null {
  const verb = statement.word(0);
  const isSchema = /^(?:database|schema)$/.test(statement.word(1));
  const { isLoadingDump, schema } = statement.context;
  // A dump creates the schema if it is not there; who may not write to it could not even do that.
  if (isSchema && (verb !== 'create' || isLoadingDump)) {
    const at = statement.behind(2, 'if', 'not', 'exists');
    return statement.name(at).toLowerCase() === 'mysql' ? systemRefusal('mysql') : null;
  }
  const isAboutAccount = /^(?:user|role)$/.test(statement.word(1));
  // Tables, views and programs of another server, perhaps of another version, would take the place
  // of this one's.
  if (isLoadingDump && !isSchema && !isAboutAccount && /^(?:mysql|sys)$/.test(schema)) {
    return systemRefusal(schema);
  }
  for (const at of writers.get(verb)?.(statement) ?? []) {
    const target = statement.table(at);
    if (target.schema === 'mysql' && !openTables.has(target.table) && target.table !== '') {
      return systemRefusal(`mysql.${target.table}`);
    }
    if (stopsWatching(statement, target)) return watchRefusal(target.table);
  }
  return null;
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
  const firstAt = statement.behind(1, ...openingWords);
  const sourcesAt = statement.find(firstAt, 'from', 'using', 'where', 'order', 'limit');
  const targets = statement.listed({ from: firstAt, to: sourcesAt });
  const isJoin = /^(?:from|using)$/.test(statement.word(sourcesAt));
  if (!isJoin) return targets;
  const to = statement.find(sourcesAt, 'where');
  const names = targets.map((at) => statement.table(at).table || statement.name(at));
  return namedBy(statement, statement.listed({ from: sourcesAt + 1, to }, 'join'), names);
}

/** Those of the tables whose name or alias is among `names`. */
function namedBy(
  statement: Statement,
  tables: readonly number[],
  names: readonly string[],
): readonly number[] {
  return tables.filter((at) => {
    const alias = statement.name(statement.behind(statement.behindName(at), 'as'));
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

/** Temporary tables are the session's own. */
function droppedTables(statement: Statement): readonly number[] {
  if (statement.word(1) === 'index') return [statement.find(1, 'on') + 1];
  if (!/^(?:tables?|view)$/.test(statement.word(1))) return [];
  return statement.listed({ from: 2, to: statement.tokens.length }, 'exists');
}

/** Behind `TABLE`, `VIEW`, or the `ON` of an index. */
function definedTable(statement: Statement): readonly number[] {
  const kind = statement.kindAt;
  if (statement.word(kind) === 'index') return [statement.find(kind, 'on') + 1];
  const isTable = /^(?:table|view)$/.test(statement.word(kind));
  if (!isTable || statement.word(kind - 1) === 'temporary') return [];
  return [statement.behind(kind + 1, 'if', 'not', 'exists')];
}

/** Enabling more instruments or consumers does no harm. */
function stopsWatching(statement: Statement, { schema, table }: TableReference): boolean {
  if (schema !== 'performance_schema' || !watchTables.has(table)) return false;
  if (table === 'setup_actors' || statement.word(0) !== 'update') return true;
  return !statement.tokens.some(({ text }) => text.toLowerCase() === 'yes');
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
    reason:
      'the node detects writes that bypass replication with it, and would have to rebuild the server',
    instead: "only SET ENABLED = 'YES' is allowed",
  });
}
