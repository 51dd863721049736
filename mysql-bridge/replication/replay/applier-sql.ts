import type { SqlRow } from '../../server/connection/sql-session.ts';
import { MySqlServerError } from '../../server/errors.ts';
import { classifyApplierError } from '../role/core/applier-errors.ts';

/** Runs a statement on the server that is being fed. `?` stands for a value. */
export type ApplierSql = (
  sql: string,
  values?: readonly (string | number)[],
) => Promise<readonly SqlRow[]>;

/**
 * Whether the server would answer this statement with the same error again. Any other error ends
 * the feed, and the server then asks for a new one.
 */
export function isRefusal(thrown: unknown): boolean {
  if (!(thrown instanceof MySqlServerError) || thrown.code !== 'MYSQL_STATEMENT_FAILED')
    return false;
  const failure = { number: thrown.serverErrorNumber ?? 0, error: thrown.message };
  return classifyApplierError(failure).kind !== 'passing';
}
