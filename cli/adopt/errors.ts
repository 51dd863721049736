import { OperationalError } from '../../base/errors.ts';
import { oneLine } from '../import/core/findings.ts';

export type AdoptErrorCode = 'ADOPT_INCOMPLETE' | 'ADOPT_INTERRUPTED' | 'ADOPT_REFUSED';

/** Why `binraft adopt` did not begin or is not complete. */
export class AdoptError extends OperationalError {
  override readonly name = 'AdoptError';

  constructor(code: AdoptErrorCode, message: string, cause?: unknown) {
    super(code, oneLine(message), { cause, retryable: code === 'ADOPT_INTERRUPTED' });
  }
}

export function adoptRefused(message: string, cause?: unknown): AdoptError {
  return new AdoptError('ADOPT_REFUSED', message, cause);
}
