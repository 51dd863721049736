import { isRoutineKind } from './object-kinds.ts';
import type { TokenList } from './token-list.ts';

/** The proxy puts this in front of a statement whose session needs no automatic privileges. */
export const privilegedMark = '/* binraft: an active role has the privileges */';

export function createsRoutine(statement: TokenList): boolean {
  return statement.word(0) === 'create' && isRoutineKind(statement.kind);
}
