import { OperationalError } from '../../base/errors.ts';
import { oneLine } from './core/findings.ts';

export type ImportErrorCode =
  | 'CUTOVER_INTERRUPTED'
  | 'CUTOVER_REFUSED'
  | 'CUTOVER_UNDONE'
  | 'IMPORT_INCOMPLETE'
  | 'IMPORT_INTERRUPTED'
  | 'IMPORT_SOURCE_FAILED'
  | 'IMPORT_TARGET_TAKEN';

/** Why an import or a cutover did not begin or is not complete. The message may quote the input. */
export class ImportError extends OperationalError {
  override readonly name = 'ImportError';

  constructor(code: ImportErrorCode, message: string, cause?: unknown) {
    super(code, oneLine(message), { cause, retryable: /_(?:INTERRUPTED|UNDONE)$/.test(code) });
  }
}

/** Neither side was changed. */
export function cutoverRefused(message: string): ImportError {
  return new ImportError('CUTOVER_REFUSED', message);
}
