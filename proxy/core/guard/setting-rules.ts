import { clusterSettings } from '../../../mysql-bridge/protocol/cluster-settings.ts';
import { doubleByteSetOf } from '../../../mysql-bridge/sql/double-byte-sets.ts';
import type { SqlDialect } from '../../../mysql-bridge/sql/sql-lexer.ts';
import { type Refusal, refuse } from './refusal.ts';
import { isHarmless, restrictedSetting } from './session-settings.ts';
import type { GuardContext, Statement } from './statement.ts';

const globalScopes: ReadonlySet<string> = new Set(['global', 'persist', 'persist_only']);
const sessionScopes: ReadonlySet<string> = new Set(['session', 'local']);

/**
 * What every server is configured with already: to set it again changes nothing, and scripts that
 * install something do.
 */
const heldEverywhere: ReadonlyMap<string, readonly string[]> = new Map([
  ['event_scheduler', ['1', 'on', 'true']],
  ['local_infile', ['1', 'on', 'true']],
  ['log_bin_trust_function_creators', ['1', 'on', 'true']],
]);

/**
 * What mysqldump keeps in variables of the session at the head of a file; the last line of it gives
 * the last one back.
 */
const keptByDumps: ReadonlySet<string> = new Set([
  'old_character_set_client',
  'old_time_zone',
  'old_unique_checks',
  'old_foreign_key_checks',
  'old_sql_notes',
]);
/** Set by mysqldump for the sake of the tables of statistics, which are left out. */
const setByDumps = 'innodb_stats_auto_recalc';

const setVar = /set_var\s*\(\s*[`"]?(\w+)[`"]?\s*=\s*['"]?([^\s'")]*)/g;

type Settings = Pick<GuardContext, 'serverSettings'>;

export interface Assignment {
  /** Empty for a variable of the session. */
  readonly globalScope: string;
  readonly name: string;
  /** Null when it is more than one plain value. */
  readonly value: string | null;
  /** The places of the first and the last token of the value. */
  readonly valueAt: { readonly first: number; readonly last: number };
}

/**
 * `SET` of variables: those of a whole server, and those of a session that others would have to
 * know of.
 */
export function settingRefusal(statement: Statement): Refusal | null {
  for (const assignment of assignmentsOf(statement)) {
    const refusal =
      assignment.globalScope === ''
        ? refusedInSession(assignment, statement.context)
        : refusedGlobally(assignment);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** The assignments of a `SET` that changes cluster-wide settings and nothing else; or none. */
export function clusterAssignments(statement: Statement): readonly Assignment[] {
  const { context, tokens } = statement;
  if (statement.word(0) !== 'set' || context.access !== 'read-write' || context.isLoadingDump)
    return [];
  const assignments = assignmentsOf(statement);
  const isComplete = assignments.length === statement.listed({ from: 1, to: tokens.length }).length;
  const hasValue = ({ valueAt: { first, last } }: Assignment): boolean =>
    first <= last && statement.mark(first - 1) === '=';
  return isComplete && assignments.every(isClusterWide) && assignments.every(hasValue)
    ? assignments
    : [];
}

function isClusterWide({ globalScope, name }: Assignment): boolean {
  return (globalScope === 'global' || globalScope === 'persist') && clusterSettings.has(name);
}

/** Whether a file of mysqldump begins or ends here; null for any other statement. */
export function dumpEdge(statement: Statement): 'begins' | 'ends' | null {
  if (statement.word(0) !== 'set') return null;
  if (statement.mark(1) === '@' && keptByDumps.has(statement.name(2))) return 'begins';
  const isLast = statement.word(1) === 'sql_notes' && statement.name(4) === 'old_sql_notes';
  return isLast ? 'ends' : null;
}

/** `SET_VAR` in an optimizer hint sets a variable of the session for one statement. */
export function hintRefusal(hint: string, context: Settings): Refusal | null {
  for (const [, name = '', value = ''] of hint.toLowerCase().matchAll(setVar)) {
    const refusal = refusedInSession({ name, value }, context);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** How a SET changes the way in which the statements after it in the same command are read. */
export function readingChanges(statement: Statement): Partial<SqlDialect> {
  const names = statement
    .listed({ from: 1, to: statement.tokens.length })
    .filter((at) => /^(?:names|charset|character|char)$/.test(statement.word(at)))
    .map((at) =>
      dialectOf('character_set_client', statement.name(statement.behind(at + 1, 'set'))),
    );
  const assigned = assignmentsOf(statement).map(({ name, value }) =>
    value === null ? {} : dialectOf(name, value),
  );
  return Object.assign({}, ...names, ...assigned);
}

/** What the value of a session variable says about how SQL is read. */
export function dialectOf(name: string, value: string): Partial<SqlDialect> {
  if (name === 'character_set_client')
    return { characterSet: doubleByteSetOf(value.toLowerCase()) };
  if (name !== 'sql_mode') return {};
  return { hasEscapes: !/no_backslash_escapes/i.test(value), hasAnsiQuotes: /ansi/i.test(value) };
}

/** The names of the session's variables that a SET assigns. */
export function assignedNames(statement: Statement): readonly string[] {
  return statement.word(0) === 'set' ? assignmentsOf(statement).map(({ name }) => name) : [];
}

function refusedInSession(
  { name, value }: Pick<Assignment, 'name' | 'value'>,
  { serverSettings }: Settings,
): Refusal | null {
  const setting = restrictedSetting(name);
  if (setting === undefined) return null;
  if (value !== null && isHarmless(setting, value, serverSettings)) return null;
  return refuse('PROXY_SETTING_REFUSED', { what: `SET ${name}`, ...setting });
}

function refusedGlobally(assignment: Assignment): Refusal | null {
  const { globalScope, name, value } = assignment;
  const what = `SET ${globalScope.toUpperCase()} ${name}`;
  if (name === 'gtid_purged') {
    return refuse('PROXY_SETTING_REFUSED', {
      what,
      reason: 'the cluster numbers transactions by itself',
      instead: 'dump again with mysqldump --set-gtid-purged=OFF',
    });
  }
  if (isClusterWide(assignment)) {
    return refuse('PROXY_SETTING_REFUSED', {
      what,
      reason: 'in this form it would apply to only one server',
      instead: 'send it to the read-write port by itself, without other statements or variables',
    });
  }
  const isHeld = value !== null && heldEverywhere.get(name)?.includes(value) === true;
  if (isHeld && globalScope === 'global') return null;
  const refusal = refuse('PROXY_SETTING_REFUSED', {
    what,
    reason: 'it would apply to only one server, and be lost in a failover',
    instead: 'set it under mysql.options in the node.yaml of every node, and do a rolling restart',
  });
  return { ...refusal, isSkippedInDumps: name === setByDumps };
}

function assignmentsOf(statement: Statement): readonly Assignment[] {
  const end = statement.tokens.length;
  const begins = statement.listed({ from: 1, to: end });
  const assignments: Assignment[] = [];
  // GLOBAL or SESSION counts for what follows without one, too (MySQL manual, "SET Syntax for
  // Variable Assignment").
  let scope = '';
  for (const [index, from] of begins.entries()) {
    const target = readTarget(statement, from, scope);
    scope = target.lasting;
    if (target.name === null) continue;
    const to = (begins[index + 1] ?? end + 1) - 1;
    assignments.push({
      globalScope: target.scope,
      ...readAssignment(statement, { from: target.name, to }),
    });
  }
  return assignments;
}

/** Whose variable is set, and where its name stands; null for one of the user's own. */
function readTarget(
  statement: Statement,
  from: number,
  lasting: string,
): { readonly scope: string; readonly lasting: string; readonly name: number | null } {
  const word = statement.word(from);
  if (statement.mark(from) === '@') {
    if (statement.mark(from + 1) !== '@') return { scope: '', lasting, name: null };
    const named = statement.word(from + 2);
    const isScoped = statement.mark(from + 3) === '.' && isScope(named);
    return { scope: globalPart(named), lasting, name: isScoped ? from + 4 : from + 2 };
  }
  const begins = isScope(word) && statement.mark(from + 1) === '';
  if (!begins) return { scope: lasting, lasting, name: from };
  return { scope: globalPart(word), lasting: globalPart(word), name: from + 1 };
}

function globalPart(scope: string): string {
  return globalScopes.has(scope) ? scope : '';
}

function isScope(word: string): boolean {
  return globalScopes.has(word) || sessionScopes.has(word);
}

/** `name = value`, `name := value`, and `component.name = value`. */
function readAssignment(
  statement: Statement,
  range: { readonly from: number; readonly to: number },
): Omit<Assignment, 'globalScope'> {
  let at = range.from;
  let name = statement.name(at).toLowerCase();
  at += 1;
  if (statement.mark(at) === '.') {
    name += `.${statement.name(at + 1).toLowerCase()}`;
    at += 2;
  }
  while (statement.mark(at) === ':' || statement.mark(at) === '=') at += 1;
  const isPlain = range.to - at === 1 && statement.mark(at) === '';
  const value = isPlain ? statement.name(at).toLowerCase() : null;
  return { name, value, valueAt: { first: at, last: range.to - 1 } };
}
