import { OperationalError } from '../../../base/errors.ts';

// The error with which a node refuses a comparison, or the repair that a comparison asks for.

/**
 * The kinds are sent between nodes.
 * - `busy`: another comparison is running on the node.
 * - `moment`: a transient fault, such as a role change, a lock or a changed definition.
 * - `never`: a permanent fault, which a retry will not fix.
 * - `unreachable`: the node did not respond, or does not support the request.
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
