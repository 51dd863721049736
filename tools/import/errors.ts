import { OperationalError } from '../../base/errors.ts';

type ImportErrorCode =
  | 'IMPORT_INCOMPLETE'
  | 'IMPORT_INTERRUPTED'
  | 'IMPORT_SOURCE_FAILED'
  | 'IMPORT_TARGET_TAKEN';

/** Why an import did not begin, or did not bring everything. */
export class ImportError extends OperationalError {
  override readonly name = 'ImportError';

  constructor(code: ImportErrorCode, message: string, cause?: unknown) {
    super(code, message, { cause, retryable: code === 'IMPORT_INTERRUPTED' });
  }
}
