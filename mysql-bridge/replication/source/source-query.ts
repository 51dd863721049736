import type { BinlogPosition } from '../../formats/binlog/position.ts';
import type { ErrPacket } from '../../formats/protocol/err-packet.ts';
import type { TextRow } from '../../formats/protocol/result-set.ts';
import { nothingToKill, unknownVariable, unsupportedQuery } from './source-error.ts';
import { booleanVariables } from './source-variables.ts';

// The statements that a replica (8.0.26 to 9.7), `mysqlbinlog`, `mysql` and change-capture clients
// send before a dump. There is no SQL here: a statement has one of these forms, or it is refused.

/** The data from which the queries are answered. */
export interface SourceFacts {
  readonly unixSeconds: number;
  readonly user: string;
  readonly connectionId: number;
  /** Names in lower case. */
  readonly systemVariables: ReadonlyMap<string, string>;
  /** The files that a client may begin with; the last one is where the log ends. */
  readonly files: readonly BinlogPosition[];
}

export interface SourceColumn {
  readonly name: string;
  readonly isInteger: boolean;
}

export type SourceAnswer =
  | {
      readonly kind: 'rows';
      readonly columns: readonly SourceColumn[];
      readonly rows: readonly TextRow[];
    }
  | { readonly kind: 'variables-set'; readonly variables: ReadonlyMap<string, string> }
  | { readonly kind: 'err'; readonly err: ErrPacket };

const sqlLengthMax = 4096;
const expressionsMax = 32;
const likeParts = 4;
/** Longer than any value that a replica sets, a UUID in quotes. */
const valueLengthMax = 256;

/** `variables`: what this session has set, names in lower case. */
export function answerQuery(
  sql: string,
  facts: SourceFacts,
  variables: ReadonlyMap<string, string>,
): SourceAnswer {
  const text = plainStatement(sql);
  if (text === null) return refuse(unsupportedQuery());
  const select = /^select\s+(.+?)(?:\s+limit\s+1)?$/is.exec(text)?.[1];
  if (select !== undefined) return answerSelect(select, facts, variables);
  const show = /^show\s+(.+)$/is.exec(text)?.[1];
  if (show !== undefined) return answerShow(show, facts) ?? refuse(unsupportedQuery());
  const set = /^set\s+(.+)$/is.exec(text)?.[1];
  if (set !== undefined) return answerSet(set, facts);
  // The end of the log is the beginning of a file anyway.
  if (/^flush\s+binary\s+logs$/i.test(text)) return { kind: 'variables-set', variables: new Map() };
  return refuse(/^kill\b/i.test(text) ? nothingToKill : unsupportedQuery());
}

/** Without the comments by which tools name themselves; null when it is too long for a question. */
export function plainStatement(sql: string): string | null {
  if (sql.length > sqlLengthMax) return null;
  return sql
    .replace(/^\s*(\w+\s*)?\/\*[^*]*\*\//, '$1 ')
    .replace(/[\s;]+$/, '')
    .trim();
}

function answerSelect(
  list: string,
  facts: SourceFacts,
  variables: ReadonlyMap<string, string>,
): SourceAnswer {
  const expressions = splitList(list);
  if (expressions === null) return refuse(unsupportedQuery());
  const columns: SourceColumn[] = [];
  const row: (string | null)[] = [];
  for (const expression of expressions) {
    const { value, name } = withoutAlias(expression);
    const found = evaluate(value, facts, variables);
    if (found.kind === 'err') return found;
    // User variables are always returned as text.
    const isInteger = !/^@\w/.test(value) && /^\d+$/.test(found.value ?? '');
    columns.push({ name, isInteger });
    row.push(found.value);
  }
  return { kind: 'rows', columns, rows: [row] };
}

function evaluate(
  expression: string,
  facts: SourceFacts,
  variables: ReadonlyMap<string, string>,
):
  | { readonly kind: 'value'; readonly value: string | null }
  | Extract<SourceAnswer, { kind: 'err' }> {
  const lower = expression.toLowerCase();
  const system = systemVariableName(lower);
  if (system !== null) {
    const value = facts.systemVariables.get(system);
    if (value === undefined) return refuse(unknownVariable(system));
    const isBoolean = booleanVariables.includes(system);
    return { kind: 'value', value: isBoolean ? String(Number(value === 'ON')) : value };
  }
  const own = /^@([\w$.]{1,64})$/.exec(lower)?.[1];
  if (own !== undefined) return { kind: 'value', value: variables.get(own) ?? null };
  if (/^\d{1,18}$/.test(lower)) return { kind: 'value', value: lower };
  switch (lower.replace(/\s/g, '')) {
    case 'unix_timestamp()':
      return { kind: 'value', value: String(facts.unixSeconds) };
    case 'version()':
      return { kind: 'value', value: facts.systemVariables.get('version') ?? null };
    case 'connection_id()':
      return { kind: 'value', value: String(facts.connectionId) };
    case 'user()':
    case 'current_user()':
      return { kind: 'value', value: facts.user };
    case 'database()':
      return { kind: 'value', value: null };
    default:
      return refuse(unsupportedQuery());
  }
}

/**
 * Answers a SHOW statement, or returns null for an unsupported one. `what` is the text after SHOW.
 */
function answerShow(what: string, facts: SourceFacts): SourceAnswer | null {
  const words = what.toLowerCase().split(/\s+/).join(' ');
  const end = facts.files.at(-1);
  switch (words) {
    // The names since MySQL 8.4 and before it.
    case 'binary log status':
    case 'master status': {
      const executed = facts.systemVariables.get('gtid_executed') ?? '';
      const row = end && [end.file, String(end.offset), '', '', executed];
      return table('File Position# Binlog_Do_DB Binlog_Ignore_DB Executed_Gtid_Set', row && [row]);
    }
    case 'binary logs':
    case 'master logs': {
      const rows = facts.files.map(({ file, offset }) => [file, String(offset), 'No']);
      return table('Log_name File_size# Encrypted', rows);
    }
    case 'replica status':
    case 'slave status':
      return table('Source_Host Source_Port#');
    case 'warnings':
      return table('Level Code# Message', []);
    default: {
      const names = variablesAskedFor(words, [...facts.systemVariables.keys()]);
      const rows = names?.map((name) => [name, facts.systemVariables.get(name) ?? '']);
      return rows === undefined ? null : table('Variable_name Value', rows);
    }
  }
}

/** `columns` has the names, separated by spaces. Those of integer columns end with `#`. */
function table(columns: string, rows: readonly TextRow[] = []): SourceAnswer {
  return {
    kind: 'rows',
    columns: columns
      .split(' ')
      .map((text) => ({ name: text.replace('#', ''), isInteger: text.endsWith('#') })),
    rows,
  };
}

/** Returns undefined if the statement is not SHOW VARIABLES. */
function variablesAskedFor(words: string, names: readonly string[]): readonly string[] | undefined {
  const [isAsked, condition = ''] =
    /^(?:(?:global|session) )?variables(?: (.+))?$/.exec(words) ?? [];
  if (isAsked === undefined) return undefined;
  if (condition === '') return names;
  const pattern = /^(?:where `?variable_name`? )?like (['"])([\w%\\]{1,64})\1$/.exec(
    condition,
  )?.[2];
  if (pattern !== undefined) return names.filter((name) => isLike(name, pattern));
  const list = /^where `?variable_name`? (?:= ?|in ?\( ?)(['"][\w'", ]{1,1000}['"])(?: ?\))?$/.exec(
    condition,
  )?.[1];
  const wanted = list?.split(',').map((name) => name.replaceAll(/['" ]/g, ''));
  return wanted && names.filter((name) => wanted.includes(name));
}

/** Implements LIKE. A pattern with many `%` would be slow, and matches nothing. */
function isLike(name: string, pattern: string): boolean {
  const parts = pattern.replaceAll(/\\(.)|_/g, (_, escaped) => escaped ?? '.').split(/%+/);
  return parts.length <= likeParts && new RegExp(`^${parts.join('.*')}$`).test(name);
}

/** Keeps only user variables, which control a dump. Session settings have no effect here. */
function answerSet(list: string, facts: SourceFacts): SourceAnswer {
  const assignments = splitList(list);
  if (assignments === null) return refuse(unsupportedQuery());
  const variables = new Map<string, string>();
  for (const assignment of assignments) {
    const [, name, value] = /^@([\w$.]{1,64})\s*:?=\s*(.+)$/s.exec(assignment) ?? [];
    if (name === undefined || value === undefined) continue;
    if (value.length > valueLengthMax) return refuse(unsupportedQuery());
    const system = systemVariableName(value.toLowerCase());
    if (system === null) {
      variables.set(
        name.toLowerCase(),
        value.replace(/^'(.*)'$/s, '$1').replace(/^"(.*)"$/s, '$1'),
      );
      continue;
    }
    // `@source_binlog_checksum = @@global.binlog_checksum`: the replica takes over what this source
    // has.
    const found = facts.systemVariables.get(system);
    if (found === undefined) return refuse(unknownVariable(system));
    variables.set(name.toLowerCase(), found);
  }
  return { kind: 'variables-set', variables };
}

function systemVariableName(lower: string): string | null {
  return /^@@(?:(?:global|session|local)\.)?([\w.]{1,64})$/.exec(lower)?.[1] ?? null;
}

function withoutAlias(expression: string): { readonly value: string; readonly name: string } {
  const [, value, alias] = /^(.+?)\s+as\s+[`'"]?(\w{1,64})[`'"]?$/is.exec(expression) ?? [];
  return value === undefined || alias === undefined
    ? { value: expression, name: expression }
    : { value: value.trim(), name: alias };
}

/** Splits at commas outside quotes; null if a quote stays open or there are too many parts. */
function splitList(list: string): string[] | null {
  const parts: string[] = [];
  let start = 0;
  let quote: string | null = null;
  for (let at = 0; at < list.length; at += 1) {
    const char = list.charAt(at);
    if (quote !== null) quote = char === quote ? null : quote;
    else if (char === "'" || char === '"' || char === '`') quote = char;
    else if (char === ',') {
      parts.push(list.slice(start, at).trim());
      start = at + 1;
    }
  }
  parts.push(list.slice(start).trim());
  return quote !== null || parts.length > expressionsMax ? null : parts;
}

function refuse(err: ErrPacket): Extract<SourceAnswer, { kind: 'err' }> {
  return { kind: 'err', err };
}
