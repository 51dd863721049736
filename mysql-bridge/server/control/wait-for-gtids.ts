import { scaledDeadline } from '../../../base/deadline.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { textOf } from './server-facts.ts';

/** Extra time after a server-side timeout, for the response to arrive. */
const answerGraceMs = scaledDeadline(1_000);

/** Returns whether the server has executed the set in time. */
export async function waitForGtids(
  connection: SqlConnection,
  gtidSet: string,
  timeoutMs: number,
): Promise<boolean> {
  const [row] = await connection.query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS is_late', {
    values: [gtidSet, timeoutMs / 1000],
    timeoutMs: timeoutMs + answerGraceMs,
  });
  return textOf(row, 'is_late') === '0';
}
