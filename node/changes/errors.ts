import { OperationalError } from '../../base/errors.ts';

/** Each code has a row in docs/reference/errors.md. */
export type ChangesErrorCode =
  | 'CHANGES_ACCESS_DENIED'
  | 'CHANGES_BAD_REQUEST'
  | 'CHANGES_COPY_FAILED'
  | 'CHANGES_CURSOR_EXPIRED'
  | 'CHANGES_CURSOR_UNKNOWN'
  | 'CHANGES_NAME_TAKEN'
  | 'CHANGES_NOT_CONFIRMED'
  | 'CHANGES_NOT_DECODABLE'
  | 'CHANGES_ROWS_REMOVED'
  | 'CHANGES_TOO_LARGE'
  | 'CHANGES_TOO_MANY'
  | 'CHANGES_UNAVAILABLE';

/** Why a change stream could not begin, or cannot go on. */
export class ChangesError extends OperationalError {
  override readonly name = 'ChangesError';
  override readonly code: ChangesErrorCode;

  constructor(code: ChangesErrorCode, message: string, cause?: unknown) {
    super(code, message, { retryable: code === 'CHANGES_UNAVAILABLE', cause });
    this.code = code;
  }
}

export function notDecodable(reason: string): ChangesError {
  return new ChangesError('CHANGES_NOT_DECODABLE', reason);
}
