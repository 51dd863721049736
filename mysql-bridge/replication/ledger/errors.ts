import { OperationalError } from '../../../base/errors.ts';

/** The error codes of the ledger. Each has a row in docs/reference/errors.md. */
export type LedgerErrorCode =
  /** The ledger was closed, or stopped by the failure in `cause`. */
  | 'MYSQL_LEDGER_STOPPED'
  /**
   * The log is compacted, and no checkpoint covers the removed entries. The node must be rebuilt.
   */
  | 'MYSQL_LEDGER_LOG_COMPACTED';

/** The ledger cannot answer. */
export class LedgerError extends OperationalError {
  override readonly name = 'LedgerError';
  override readonly code: LedgerErrorCode;

  constructor(code: LedgerErrorCode, message: string, options: { readonly cause?: unknown } = {}) {
    super(code, message, options);
    this.code = code;
  }
}
