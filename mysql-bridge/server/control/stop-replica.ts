import { ErrorNumber } from '../../formats/protocol/error-numbers.ts';
import type { SqlConnection, StatementDeadline } from '../connection/sql-connection.ts';
import { MySqlServerError } from '../errors.ts';

const attemptsMax = 100;
const pauseSeconds = 0.02;

const holdersSql = `
  SELECT PROCESSLIST_ID AS id FROM performance_schema.metadata_locks
  JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
  WHERE OBJECT_TYPE = 'BACKUP LOCK' AND LOCK_TYPE = 'SHARED' AND LOCK_STATUS = 'GRANTED'
    AND PROCESSLIST_USER <> SUBSTRING_INDEX(CURRENT_USER(), '@', 1)`;

/**
 * MySQL refuses STOP REPLICA while a session holds LOCK INSTANCE FOR BACKUP. Such sessions are
 * ended, because the node would otherwise have to restart the server and end all sessions.
 */
export async function stopReplica(
  connection: SqlConnection,
  deadline: StatementDeadline,
): Promise<void> {
  const { timeoutMs } = deadline;
  for (let attempt = 1; ; attempt += 1) {
    try {
      await connection.query('STOP REPLICA', deadline);
      return;
    } catch (thrown) {
      const isLocked =
        thrown instanceof MySqlServerError &&
        thrown.serverErrorNumber === ErrorNumber.cantStopReplicaDuringBackup;
      if (!isLocked || attempt === attemptsMax) throw thrown;
    }
    for (const { id } of await connection.query(holdersSql, { timeoutMs })) {
      // The session may have ended by itself. The next attempt shows whether the lock is gone.
      await connection.query(`KILL ${Number(id)}`, { timeoutMs }).catch(() => undefined);
    }
    await connection.query(`DO SLEEP(${pauseSeconds})`, { timeoutMs });
  }
}
