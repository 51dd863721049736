import { messageOf } from '../../base/errors.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { ChangesError } from './errors.ts';

// A cursor is the set of transactions that a consumer has, in MySQL's notation and on one line.

export function cursorText(transactions: GtidSet): string {
  return transactions.toString().replaceAll('\n', '');
}

/** Throws CHANGES_BAD_REQUEST. */
export function parseCursor(text: string): GtidSet {
  try {
    const transactions = GtidSet.parse(text);
    if (transactions.isEmpty) throw new Error('it is empty');
    return transactions;
  } catch (cause) {
    const message = `the cursor is malformed: ${messageOf(cause)}; give one that the stream has sent, unchanged`;
    throw new ChangesError('CHANGES_BAD_REQUEST', message, cause);
  }
}
