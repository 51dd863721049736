import { OperationalError } from '../../base/errors.ts';
import { oneLine } from './core/findings.ts';

type ImportErrorCode =
  | 'IMPORT_INCOMPLETE'
  | 'IMPORT_INTERRUPTED'
  | 'IMPORT_SOURCE_FAILED'
  | 'IMPORT_TARGET_TAKEN';

/** Why an import did not begin or is not complete. The message may quote the input. */
export class ImportError extends OperationalError {
  override readonly name = 'ImportError';

  constructor(code: ImportErrorCode, message: string, cause?: unknown) {
    super(code, oneLine(message), { cause, retryable: code === 'IMPORT_INTERRUPTED' });
  }
}
