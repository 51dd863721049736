import { assignmentsOf } from '../guard/assignments.ts';
import type { Statement } from '../guard/statement.ts';

// Which statements count as changes. Only those that are known to change neither the schema, nor
// accounts, nor the server are left out, so that a statement which is misread is recorded.

const ordinaryVerbs: ReadonlySet<string> = new Set(
  `begin call check checksum commit deallocate delete desc describe do execute explain get handler
  help insert load lock prepare release replace resignal rollback savepoint select show signal start
  table unlock update use values with`.split(/\s+/),
);
const changingVerbs: ReadonlySet<string> = new Set(
  `alter analyze binlog cache change clone create drop flush grant import install kill optimize purge
  rename repair reset restart revoke set shutdown stop truncate uninstall xa`.split(/\s+/),
);

/** Whether a statement of MySQL begins with this word. */
export function isVerb(word: string): boolean {
  return ordinaryVerbs.has(word) || changingVerbs.has(word);
}

/** Whether no statement that begins with this word is a change. */
export function isOrdinaryVerb(word: string): boolean {
  return ordinaryVerbs.has(word);
}

/** `isWhole` is false if `statement` has only the first tokens. */
export function isChange(statement: Statement, isWhole: boolean): boolean {
  const [verb, second] = [statement.word(0), statement.word(1)];
  if (verb === 'create' || verb === 'drop') return second !== 'temporary' && second !== 'prepare';
  if (verb !== 'set') return !ordinaryVerbs.has(verb);
  if (second === 'password' || second === 'default' || !isWhole) return true;
  return assignmentsOf(statement).some(({ globalScope }) => globalScope !== '');
}
