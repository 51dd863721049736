import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { grantedAs } from '../../../mysql-bridge/formats/protocol/privilege-substitutes.ts';
import type { Script } from '../own-statements.ts';
import { refuse } from './refusal.ts';
import { refusedAnswer, type ScriptSteps, withWarning } from './script-steps.ts';
import type { Statement } from './statement.ts';
import type { WrittenText } from './text-edits.ts';

/** MySQL's errors for a static and for a dynamic privilege that the account may not pass on. */
export const grantDenials: readonly (number | null)[] = [
  ErrorNumber.accessDenied,
  ErrorNumber.specificAccessDenied,
];

/** The privileges of a GRANT or REVOKE on `*.*` in upper case; null for any other form. */
export function globalPrivileges(statement: Statement): readonly string[] | null {
  const from = statement.after(1, 'if', 'exists');
  const to = statement.find(from, 'on', 'from', 'to');
  const objectAt = statement.after(to + 1, 'table');
  const isOnAll = statement.mark(objectAt) === '*' && statement.mark(objectAt + 1) === '.';
  if (statement.word(from) === 'all' && (isOnAll || statement.word(to) === 'from')) return ['ALL'];
  if (!isOnAll) return null;
  const words = statement.tokens.slice(from, to).map(({ text }) => text.toUpperCase());
  return words.every((word) => /^(?:[A-Z_]+|,)$/.test(word)) ? words.join(' ').split(' , ') : null;
}

/** The privileges that the session's account may grant on `*.*`; none if it lacks CREATE USER. */
export function* grantablePrivileges(): ScriptSteps<readonly string[]> {
  const { rows } = yield `SELECT PRIVILEGE_TYPE FROM information_schema.USER_PRIVILEGES
    WHERE IS_GRANTABLE = 'YES' AND CAST(REPLACE(GRANTEE, '''', '') AS BINARY) = CURRENT_USER()
    LIMIT 1000`;
  const names = rows.map(([name = '']) => name);
  return names.includes('CREATE USER') ? names : [];
}

/** Runs a GRANT on `*.*`. If MySQL denies ALL or RELOAD to a DBA, it grants their safe part. */
export function* grantScript(statement: Statement, written: WrittenText): Script {
  const answer = yield null;
  const own = grantDenials.includes(answer.error) ? yield* grantablePrivileges() : [];
  if (own.length === 0) return answer;
  const wanted = globalPrivileges(statement) ?? [];
  const lacking = wanted.filter((name) => ![...own, 'USAGE', 'GRANT OPTION'].includes(name));
  if (lacking.length === 0) return answer;
  const withheld = lacking.filter((name) => name !== 'ALL' && name !== 'RELOAD');
  if (withheld.length > 0) {
    return refusedAnswer(
      refuse('PROXY_STATEMENT_REFUSED', {
        what: `GRANT ${withheld.slice(0, 4).join(', ')}`,
        reason:
          'this account lacks it, and the administrator has no privilege over a single server',
        instead: 'leave it out; docs/operating/administrator.md lists what tools need',
      }),
    );
  }
  const isAll = wanted.includes('ALL');
  const granted = isAll ? own : wanted.flatMap(grantedAs);
  const rest = written(statement.find(1, 'on'), statement.tokens.length);
  const warning = isAll
    ? 'ALL was granted as all privileges of your own account; see SHOW GRANTS'
    : 'RELOAD was granted as the FLUSH_ privileges, which allow every FLUSH through binraft, but no RESET';
  return yield* withWarning(yield `GRANT ${granted.join(', ')} ${rest}`, warning);
}
