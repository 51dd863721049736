import { isOrdinaryVerb } from '../../../mysql-bridge/formats/sql/verbs.ts';
import { assignmentsOf } from '../guard/assignments.ts';
import type { Statement } from '../guard/statement.ts';

// Which statements count as changes. Only those that are known to change neither the schema, nor
// accounts, nor the server are left out, so that a statement which is misread is recorded.

/** `isWhole` is false if `statement` has only the first tokens. */
export function isChange(statement: Statement, isWhole: boolean): boolean {
  const [verb, second] = [statement.word(0), statement.word(1)];
  if (verb === 'create' || verb === 'drop') return second !== 'temporary' && second !== 'prepare';
  if (verb !== 'set') return !isOrdinaryVerb(verb);
  if (second === 'password' || second === 'default' || !isWhole) return true;
  return assignmentsOf(statement).some(({ globalScope }) => globalScope !== '');
}
