import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { privilegedMark } from '../../../mysql-bridge/formats/sql/routine-creator.ts';
import type { Script } from '../own-statements.ts';
import { type Refusal, refuse } from './refusal.ts';
import { refusedAnswer, type ScriptSteps, withCommand } from './script-steps.ts';
import { textOf } from './table-steps.ts';

// MySQL grants EXECUTE and ALTER ROUTINE to the creator of a routine who lacks them, and does not
// log that. A replica decides again, but with the roles of a new login instead of the session's.

const inactiveRefusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'creating a routine without the default role that may execute and alter it',
  reason: 'only the primary would grant these privileges to the account',
  instead: 'run SET ROLE DEFAULT first',
});

export const streamedRoutineRefusal: Refusal = refuse('PROXY_NOT_REPLICATED', {
  what: 'creating a routine after SET ROLE, in a command this long,',
  reason: 'other nodes might grant privileges to the account that the primary does not',
  instead: 'send the statement by itself',
});

export interface CreatedRoutine {
  /** The statement that the server gets. */
  readonly sql: string;
  /** The schema and the dot in front of the routine's name, as the client wrote them, if any. */
  readonly prefix: string;
}

/** Runs `otherwise`, or the statement as it is, if the replicas will decide as the primary does. */
export function* routineScript({ sql, prefix }: CreatedRoutine, otherwise: Script | null): Script {
  const { own, atLogin } = yield* privilegesByRoles(prefix);
  if (atLogin && !own) return refusedAnswer(inactiveRefusal);
  if (own && !atLogin) return yield* withCommand(otherwise, `${privilegedMark}${sql}`);
  return otherwise && (yield* otherwise);
}

/** Both are false if the session has the roles of a login. */
function* privilegesByRoles(prefix: string): ScriptSteps<{ own: boolean; atLogin: boolean }> {
  const equal = { own: false, atLogin: false };
  const { rows } = yield `SELECT 1 FROM information_schema.applicable_roles LIMIT 1`;
  if (rows.length === 0) return equal;
  const active = yield* textOf('CURRENT_ROLE()');
  const restore = `SET ROLE ${active}`;
  if ((yield restore).error !== null) return equal;
  yield `SET ROLE ${yield* textOf("IF(@@activate_all_roles_on_login, 'ALL', 'DEFAULT')")}`;
  if ((yield* textOf('CURRENT_ROLE()')) === active) return equal;
  const atLogin = yield* isPrivileged(prefix);
  yield restore;
  return { own: yield* isPrivileged(prefix), atLogin };
}

/** MySQL checks the privilege before it looks for the routine. */
function* isPrivileged(prefix: string): ScriptSteps<boolean> {
  for (const verb of ['CALL', 'ALTER PROCEDURE']) {
    const { error } = yield `${verb} ${prefix}binraft_no_such_routine`;
    if (error !== ErrorNumber.routineDoesNotExist) return false;
  }
  return true;
}
