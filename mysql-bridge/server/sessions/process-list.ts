import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';

/**
 * The only source of the sessions' states that always works. Any query of the table in
 * `information_schema` can fail with error 3854 while a running statement has an emoji or a binary
 * value. `performance_schema` has states only with statistics, and never shows `Killed`.
 */
export const processListSql = 'SHOW PROCESSLIST';

/** The ids of the sessions whose row of the process list matches. */
export async function readSessionIds(
  query: (sql: string) => Promise<readonly SqlRow[]>,
  matches: (row: SqlRow) => boolean = () => true,
): Promise<ReadonlySet<number>> {
  const rows = await query(processListSql);
  return new Set(rows.filter(matches).map((row) => Number(textOf(row, 'Id'))));
}
