import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { MySqlServerError } from '../errors.ts';

const statementTimeoutMs = scaledDeadline(5_000);

/**
 * Turns `super_read_only` on, which waits for commits in progress. At the deadline the `other`
 * connection ends the attempt, and the server stays writable.
 */
export async function becomeReadOnly(
  { control, other }: { readonly control: SqlConnection; readonly other: SqlConnection },
  { clock, timeoutMs }: { readonly clock: Clock; readonly timeoutMs: number },
): Promise<void> {
  await control.open({ timeoutMs });
  const { threadId } = control;
  const abort = new AbortController();
  const attempt = control.query('SET GLOBAL super_read_only = ON', {
    timeoutMs: timeoutMs + statementTimeoutMs,
  });
  // While the attempt waits it holds up every new write, so it must not outlive its deadline.
  const takenBack = clock.delay(timeoutMs, { signal: abort.signal }).then(
    () => other.query(`KILL QUERY ${threadId}`, { timeoutMs: statementTimeoutMs }),
    () => [],
  );
  try {
    await attempt;
  } catch (error) {
    const number = error instanceof MySqlServerError ? error.serverErrorNumber : null;
    if (number !== ErrorNumber.queryInterrupted) throw error;
    // `super_read_only` sets `read_only` first, in a step of its own: the attempt may have got
    // that far.
    await control.query('SET GLOBAL read_only = OFF', { timeoutMs: statementTimeoutMs });
    throw new MySqlServerError(
      'MYSQL_STATEMENT_TIMEOUT',
      `mysqld did not become read-only within ${timeoutMs} ms: commits or locked tables are in the way`,
      { cause: error },
    );
  } finally {
    abort.abort();
    await takenBack.catch((error: unknown) => messageOf(error));
  }
}
