import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';

/**
 * A dump turns strict mode off, so the server only warns when it drops or changes a value: NULL in
 * a NOT NULL column, a duplicate key, a number out of range, text that is invalid or too long.
 */
const lossWarnings: ReadonlySet<number> = new Set([
  ErrorNumber.badNull,
  ErrorNumber.dupEntry,
  ErrorNumber.warnDataOutOfRange,
  ErrorNumber.warnDataTruncated,
  ErrorNumber.truncatedWrongValueForField,
  ErrorNumber.dataTooLong,
]);

/** "Data truncated" is also the warning for the empty value that an ENUM can legally have. */
export function showsLoss(code: number, hasEnum: boolean): boolean {
  return lossWarnings.has(code) && !(code === ErrorNumber.warnDataTruncated && hasEnum);
}
