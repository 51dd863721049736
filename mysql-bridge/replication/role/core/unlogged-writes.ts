import { fromLatin1, utf8 } from '../../../../base/bytes.ts';
import { tokensOf } from '../../../formats/sql/sql-lexer.ts';

// Detects statements that set `sql_log_bin` to OFF. Writes after them bypass the log.

/** A statement, or a statement digest, from `performance_schema`. */
export interface StatementTrace {
  /** The original text, or the digest with `?` for each value and `@?` for each user variable. */
  readonly text: string;
  /** The stored program that ran it, such as `sys.diagnostics`; null if none or unknown. */
  readonly program: string | null;
  /** `user@host`; null when its session is gone. */
  readonly account: string | null;
  /** When it last ran, in UTC; null if unknown. */
  readonly at: string | null;
}

/** MySQL's own procedures that turn the binlog off only while they use temporary tables. */
const harmlessPrograms: ReadonlySet<string> = new Set([
  'sys.diagnostics',
  'sys.ps_setup_reload_saved',
  'sys.ps_setup_save',
  'sys.ps_trace_statement_digest',
  'sys.ps_trace_thread',
  'sys.statement_performance_analyzer',
]);
const textLengthMax = 200;

/**
 * Returns the reason for a rebuild if a session turned its binlog off, and null otherwise. The
 * writes of such a session have no GTID, so it is impossible to know whether there were any.
 * `traces` must contain only statements that succeeded.
 */
export function unloggedWrite(traces: readonly StatementTrace[]): string | null {
  const found = traces.filter(
    (one) => !harmlessPrograms.has(one.program ?? '') && turnsBinlogOff(one.text),
  );
  // Prefer a trace that names its account.
  const [trace] = found.toSorted((left, right) => detailOf(right) - detailOf(left));
  if (trace === undefined) return null;
  const { text, program, account, at } = trace;
  const words = [
    text.slice(0, textLengthMax),
    ...(program === null ? [] : [`in ${program}`]),
    account === null ? 'by a session that is gone' : `by ${account}`,
    ...(at === null ? [] : [`at ${at} UTC`]),
  ];
  return `MYSQL_BINLOG_OFF: a session turned its binlog off, so nothing tells what it wrote: ${words.join(', ')}`;
}

function detailOf({ account, program }: StatementTrace): number {
  return (account === null ? 0 : 2) + (program === null ? 0 : 1);
}

/**
 * Whether the statement sets `sql_log_bin` to anything but a literal ON. A value that the text does
 * not show counts as OFF. Reading the variable, as `mysqldump` does, does not count.
 */
export function turnsBinlogOff(text: string): boolean {
  const tokens = wordsOf(text);
  const begin = tokens[0] === 'execute' ? 1 : 0;
  if (tokens[begin] !== 'set') return false;
  return assignmentsOf(tokens.slice(begin + 1)).some(isOff);
}

const plainlyOn: ReadonlySet<string> = new Set(['on', 'true', '1', "'on'", 'default']);
const scopes: ReadonlySet<string> = new Set(['session', 'local']);

function isOff(tokens: readonly string[]): boolean {
  const [name, assign, ...value] = withoutScope(tokens).filter((token) => token !== ':');
  if (name !== 'sql_log_bin' || assign !== '=') return false;
  return value.length !== 1 || !plainlyOn.has(value[0] ?? '');
}

/** `SESSION x`, `@@x`, `@@session.x` and `x` are one variable. */
function withoutScope(tokens: readonly string[]): readonly string[] {
  const isSystem = tokens[0] === '@' && tokens[1] === '@';
  const named = isSystem ? tokens.slice(2) : tokens;
  if (!scopes.has(named[0] ?? '')) return named;
  return isSystem && named[1] === '.' ? named.slice(2) : named.slice(1);
}

/** Splits the tokens at the commas outside of parentheses. */
function assignmentsOf(tokens: readonly string[]): readonly (readonly string[])[] {
  const assignments: string[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    if (token === '(') depth += 1;
    if (token === ')') depth -= 1;
    if (token === ',' && depth === 0) assignments.push([]);
    else assignments.at(-1)?.push(token);
  }
  return assignments;
}

/**
 * MySQL drops the space in a stored program that is a single statement: `SETsql_log_bin = 0`. No
 * other statement begins with these letters.
 */
const gluedSet = /^\s*SET(?=\S)/i;

/** The tokens in lower case. A string keeps its quotes, so that it equals no other token. */
function wordsOf(statement: string): readonly string[] {
  const bytes = fromLatin1(utf8(statement.replace(gluedSet, 'SET ')));
  return tokensOf(bytes).map(({ kind, text }) =>
    kind === 'text' || kind === 'either' ? `'${text.toLowerCase()}'` : text,
  );
}
