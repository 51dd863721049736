import { OperationalError } from './errors.ts';

/** An action that would delete data was stopped before it began. */
export class PreconditionError extends OperationalError {
  override readonly name = 'PreconditionError';

  constructor(claim: string) {
    const code = 'PRECONDITION_FAILED';
    super(code, `${code}: nothing was deleted, because it is not true that ${claim}`);
  }
}

/**
 * Asserts what must hold before rows or a data directory are deleted. Unlike `assert`, it ends only
 * that action: the node may have the last good copy, and all nodes may have the same bug.
 */
export function precondition(condition: boolean, claim: string): asserts condition {
  if (!condition) throw new PreconditionError(claim);
}
