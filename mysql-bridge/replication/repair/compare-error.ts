import { OperationalError } from '../../../base/errors.ts';

// The error with which a node refuses a comparison, or the repair that a comparison asks for.

/**
 * - `busy`: another comparison runs there.
 * - `moment`: not now, as for a change of roles, a lock, a definition that changed; worth another
 *   try.
 * - `never`: not this table.
 * - `unreachable`: nobody answered, or nobody who knows the question.
 */
export type CompareFaultKind = 'busy' | 'moment' | 'never' | 'unreachable';

export class CompareError extends OperationalError {
  override readonly name = 'CompareError';
  readonly kind: CompareFaultKind;

  constructor(kind: CompareFaultKind, message: string, options: { readonly cause?: unknown } = {}) {
    super('MYSQL_NOT_COMPARED', message, { ...options, retryable: kind !== 'never' });
    this.kind = kind;
  }
}
