import { clusterSettings } from '../../../mysql-bridge/formats/protocol/cluster-settings.ts';
import { trackedVariables } from '../../../mysql-bridge/formats/protocol/tracked-variables.ts';
import { byteClassesOf } from '../../../mysql-bridge/formats/sql/byte-classes.ts';
import type { SqlDialect } from '../../../mysql-bridge/formats/sql/sql-lexer.ts';
import { type Assignment, assignmentsOf, variableRead } from './assignments.ts';
import type { DialectDoubts } from './other-readings.ts';
import { type Refusal, refuse } from './refusal.ts';
import { isHarmless, isSameValue, restrictedSetting } from './session-settings.ts';
import type { GuardContext, Statement } from './statement.ts';

const trustsCreators = 'log_bin_trust_function_creators';

/** These settings are already on in every server. Installers set them again, which is harmless. */
const onEverywhere: readonly string[] = ['event_scheduler', 'local_infile', trustsCreators];

/**
 * The user variables in which mysqldump saves session settings at the start of a dump. The dump's
 * last statement restores `sql_notes`.
 */
const keptByDumps: ReadonlySet<string> = new Set([
  'old_character_set_client',
  'old_time_zone',
  'old_unique_checks',
  'old_foreign_key_checks',
  'old_sql_notes',
]);
/** mysqldump sets this variable to load the statistics tables, which the guard skips. */
const setByDumps = 'innodb_stats_auto_recalc';

const setVar = /set_var\s*\(\s*[`"]?(\w+)[`"]?\s*=\s*['"]?([^\s'")]*)/g;

type Settings = Pick<GuardContext, 'serverSettings'>;

/** Refuses a `SET` of global variables, or of session variables that replicas would need too. */
export function settingRefusal(statement: Statement): Refusal | null {
  if (ignoredTrustChange(statement) !== null) return null;
  for (const assignment of assignmentsOf(statement)) {
    const refusal = assignmentRefusal(assignment, statement);
    if (refusal !== null) return refusal;
  }
  return null;
}

export function assignmentRefusal(assignment: Assignment, statement: Statement): Refusal | null {
  const { globalScope, name, value } = assignment;
  if (globalScope === '')
    return isRestored(assignment, statement)
      ? null
      : refusedInSession(assignment, statement.context);
  const isOnAlready = onEverywhere.includes(name) && isSameValue(value ?? '', 'on');
  return isOnAlready && globalScope === 'global' ? null : globalRefusal(assignment);
}

/**
 * Installers turn `log_bin_trust_function_creators` on, and off again afterwards. It stays on: no
 * account without SUPER could create a trigger any more, and a replica could refuse a function.
 */
export function ignoredTrustChange(statement: Statement): Assignment | null {
  const [first] = assignmentsOf(statement);
  if (first?.name !== trustsCreators || first.globalScope === '') return null;
  const isAlone = statement.listed({ from: 1, to: statement.tokens.length }).length === 1;
  const configured = statement.context.serverSettings?.[trustsCreators] ?? 'on';
  return isAlone && isSameValue(configured, 'on') ? first : null;
}

/**
 * The value is the setting's own, or a user variable that was set to it. If other SQL has changed
 * that variable meanwhile, the server reports the new value to `reported-settings.ts`.
 */
function isRestored({ name, valueAt }: Assignment, statement: Statement): boolean {
  if (!trackedVariables.includes(name) || statement.mark(valueAt.first) !== '@') return false;
  if (valueAt.last > valueAt.first + 1) return variableRead(statement, valueAt) === name;
  const variable = statement.name(valueAt.last).toLowerCase();
  return statement.context.variables.get(variable)?.savedSetting === name;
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

export function isClusterWide({ globalScope, name }: Assignment): boolean {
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

/** Returns how a SET changes the lexing of later statements in the same command. */
export function readingChanges(statement: Statement): ReadingChange {
  const names = characterSetsOf(statement).map((at) => ({
    at,
    change: assignedDialect('character_set_client', statement.name(at).toLowerCase()),
  }));
  const assigned = assignmentsOf(statement).map(({ globalScope, name, nameAt, value }) => ({
    at: nameAt,
    change: globalScope === '' ? assignedDialect(name, value ?? '?') : {},
  }));
  const inOrder = [...names, ...assigned].sort((one, other) => one.at - other.at);
  return Object.assign({}, ...inOrder.map(({ change }) => change));
}

/** The indexes of the character sets that a SET names after NAMES, CHARSET or CHARACTER SET. */
export function characterSetsOf(statement: Statement): readonly number[] {
  return statement
    .listed({ from: 1, to: statement.tokens.length })
    .filter((at) => /^(?:names|charset|character|char)$/.test(statement.word(at)))
    .map((at) => statement.after(at + 1, 'set'));
}

export type ReadingChange = Partial<SqlDialect & { readonly clientSet: string }> & DialectDoubts;

/** Only the server knows what a number, DEFAULT or an expression stands for. */
function assignedDialect(name: string, value: string): ReadingChange {
  if (name === 'sql_mode' && value === 'default')
    return { ...dialectOf(name, ''), isModeUnknown: true };
  if (name === 'sql_mode' && !/^[a-z_,]*$/.test(value)) return { isModeUnknown: true };
  if (name === 'character_set_client' && !/^(?!default$|true$)[a-z][a-z\d]*$/.test(value))
    return { isSetUnknown: true };
  return dialectOf(name, value);
}

/** Returns how the value of a session variable affects the lexing of SQL. */
export function dialectOf(name: string, value: string): ReadingChange {
  if (name === 'character_set_client') {
    const clientSet = value.toLowerCase();
    return { characterSet: byteClassesOf(clientSet), clientSet, isSetUnknown: false };
  }
  if (name !== 'sql_mode') return {};
  const hasEscapes = !/no_backslash_escapes/i.test(value);
  return { hasEscapes, hasAnsiQuotes: /ansi/i.test(value), isModeUnknown: false };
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

export function globalRefusal(assignment: Assignment): Refusal {
  const { globalScope, name } = assignment;
  const what = `SET ${globalScope.toUpperCase()} ${name === 'transaction' ? 'TRANSACTION' : name}`;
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
  const refusal = refuse('PROXY_SETTING_REFUSED', {
    what,
    reason: 'it would apply to only one server, and be lost in a failover',
    instead: 'set it under mysql.options in the node.yaml of every node, and do a rolling restart',
  });
  return { ...refusal, isSkippedInDumps: name === setByDumps };
}
