import { OperationalError } from '../../base/errors.ts';

/** The error codes of backups and restores. Each has a row in docs/reference/errors.md. */
export type BackupErrorCode =
  | 'BACKUP_DAMAGED'
  | 'BACKUP_FOREIGN'
  | 'BACKUP_INTERRUPTED'
  | 'BACKUP_KEY'
  | 'RESTORE_REFUSED'
  | 'RESTORE_FOLDER_TAKEN'
  | 'RESTORE_INCOMPLETE'
  | 'RESTORE_MOMENT_UNKNOWN';

export class BackupError extends OperationalError {
  override readonly name = 'BackupError';

  constructor(code: BackupErrorCode, message: string, cause?: unknown) {
    super(code, message, { cause, retryable: code === 'BACKUP_INTERRUPTED' });
  }
}
