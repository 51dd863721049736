import { isDeepStrictEqual } from 'node:util';
import { BytesError } from '../../../base/bytes.ts';
import { correctAccountStatement } from './accounts.ts';
import {
  type LoggedStatement,
  readLoggedStatement,
  withLoggedStatement,
} from './logged-statement.ts';
import { translatePrivileges } from './privileges.ts';
import { correctStoredObject } from './stored-objects.ts';
import { correctCreateTable } from './tables.ts';

export interface StatementReplay {
  /** The MySQL that logged the statement: 80402 for 8.4.2. */
  readonly sourceVersion: number;
  readonly applierVersion: number;
  /** The TABLE_MAP event that directly follows a CREATE TABLE … START TRANSACTION. */
  readonly tableMap: Uint8Array | null;
}

/** A longer event is passed on unread, because its tokens would take too much time and memory. */
const statementBytesMax = 4 * 1024 * 1024;

/**
 * Rewrites a whole QUERY event so that the applier does what the source did. Returns the same
 * object if nothing needs to change, or if the event cannot be read.
 */
export function prepareStatement(event: Uint8Array, context: StatementReplay): Uint8Array {
  if (event.length > statementBytesMax) return event;
  try {
    const logged = readLoggedStatement(event);
    const prepared = rewritten(logged, context);
    return isDeepStrictEqual(prepared, logged) ? event : withLoggedStatement(event, prepared);
  } catch (thrown) {
    if (thrown instanceof BytesError || thrown instanceof RangeError) return event;
    throw thrown;
  }
}

function rewritten(logged: LoggedStatement, context: StatementReplay): LoggedStatement {
  let statement = correctAccountStatement(logged);
  statement = correctStoredObject(statement);
  statement = correctCreateTable(statement, context.tableMap);
  return translatePrivileges(statement, context.applierVersion);
}
