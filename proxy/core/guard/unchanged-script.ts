import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import type { Script } from '../own-statements.ts';
import { type Assignment, assignmentsOf } from './assignments.ts';
import { grantablePrivileges } from './grant-script.ts';
import { refusedAnswer, type ScriptSteps } from './script-steps.ts';
import { isSameValue } from './session-settings.ts';
import { assignmentRefusal, globalRefusal } from './setting-rules.ts';
import type { Statement } from './statement.ts';
import type { WrittenText } from './text-edits.ts';

// Installers and dumps set variables to the values that they have already. Only the server knows
// those values, so the session asks it before such a SET is refused.

/** These variables have no global value. */
const sessionOnlyValues: ReadonlyMap<string, string> = new Map([
  ['sql_log_bin', "'ON'"],
  ['gtid_next', "'AUTOMATIC'"],
]);

/** The assignments of a SET that are harmless if they change nothing; empty if that cannot help. */
export function doubtfulAssignments(statement: Statement): readonly Assignment[] {
  if (statement.word(0) !== 'set') return [];
  const all = assignmentsOf(statement);
  const doubtful = all.filter(
    (one) => one.globalScope !== '' || assignmentRefusal(one, statement) !== null,
  );
  const count = statement.listed({ from: 1, to: statement.tokens.length }).length;
  const isGlobal = all.filter(({ globalScope }) => globalScope === 'global').length === count;
  const canAsk = ({ globalScope, name, value, valueAt }: Assignment): boolean =>
    statement.mark(valueAt.first - 1) === '=' &&
    /^[\w.]+$/.test(name) &&
    (isGlobal || (globalScope === '' && value === null));
  return doubtful.every(canAsk) ? doubtful : [];
}

/**
 * A value that was refused never reaches a variable. A SET GLOBAL is left out, and in a session
 * `setting-rewrites.ts` has replaced the value.
 */
export function* unchangedScript(statement: Statement, written: WrittenText): Script {
  const assignments = doubtfulAssignments(statement);
  const isGlobal = assignments.some(({ globalScope }) => globalScope !== '');
  // As on a plain MySQL, an application's SET GLOBAL fails whatever the value is.
  const isEntitled = !isGlobal || (yield* grantablePrivileges()).length > 0;
  for (const assignment of assignments) {
    const current = sessionOnlyValues.get(assignment.name) ?? `@@GLOBAL.${assignment.name}`;
    if (isEntitled && (yield* isUnchanged(assignment, written, current))) continue;
    const refusal = [assignment, ...assignments]
      .map((one) => assignmentRefusal(one, statement))
      .find((one) => one !== null);
    if (refusal !== undefined) return refusedAnswer(refusal);
    const answer = yield null;
    return answer.error === ErrorNumber.specificAccessDenied
      ? refusedAnswer(globalRefusal(assignment))
      : answer;
  }
  return isGlobal ? 'DO 0' : null;
}

/** Whether the assigned value equals that of the expression `current`. */
export function* isUnchanged(
  { valueAt }: Assignment,
  written: WrittenText,
  current: string,
): ScriptSteps<boolean> {
  const expression = written(valueAt.first, valueAt.last + 1);
  // A bare word, such as ON or utf8mb4, is its own value.
  const wanted = /^[a-z_]\w*$/i.test(expression) ? `'${expression}'` : `(${expression})`;
  const { rows } = yield `SELECT CAST(${wanted} AS BINARY), CAST(${current} AS BINARY) LIMIT 1`;
  const [one, other] = rows[0] ?? [];
  return one !== undefined && other !== undefined && isSameValue(one, other);
}
