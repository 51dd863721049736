import type { CommitThread, CommitWaits } from '../../replication/role/core/commit-progress.ts';
import type { SqlConnection, StatementDeadline } from '../connection/sql-connection.ts';
import { textOf } from '../control/server-facts.ts';
import { readThreadUse } from '../process/activity-meter.ts';

// Asks a primary which of its threads are committing. A transaction holds the metadata lock COMMIT
// for exactly that time, whereas the state in the process list can outlast the commit.

const threadsSql = `
  SELECT t.THREAD_ID AS id, t.THREAD_OS_ID AS os_id,
    CASE WHEN l.OBJECT_TYPE = 'TABLE' THEN 'gtid-table'
      WHEN l.LOCK_STATUS = 'GRANTED' THEN 'committing' ELSE 'locked-out' END AS commit_work
  FROM performance_schema.metadata_locks AS l
  STRAIGHT_JOIN performance_schema.threads AS t ON t.THREAD_ID = l.OWNER_THREAD_ID
  WHERE (l.OBJECT_SCHEMA = 'mysql' AND l.OBJECT_NAME = 'gtid_executed')
    OR (l.LOCK_TYPE = 'INTENTION_EXCLUSIVE'
      AND (l.OBJECT_TYPE = 'COMMIT' OR (l.OBJECT_TYPE = 'GLOBAL' AND l.LOCK_STATUS = 'PENDING')))`;

const sendersSql = `
  SELECT THREAD_ID AS id, THREAD_OS_ID AS os_id, 'sending' AS commit_work
  FROM performance_schema.threads WHERE PROCESSLIST_COMMAND = 'Binlog Dump GTID'`;

/** Returns null if no session is committing, or waits to. */
export async function readCommitWaits(
  connection: SqlConnection,
  deadline: StatementDeadline,
): Promise<CommitWaits | null> {
  const locks = await connection.query(threadsSql, deadline);
  const waiting = locks.filter((row) => textOf(row, 'commit_work') !== 'gtid-table');
  if (waiting.length === 0) return null;
  // A rotation of the binlog writes to `mysql.gtid_executed` while it holds up all commits. So a
  // second lock on that table is the one lock of a user that they can still wait for.
  const isRotationLockedOut = locks.length - waiting.length > 1;
  const senders = await connection.query(sendersSql, deadline);
  const [gtids] = await connection.query('SELECT @@GLOBAL.gtid_executed AS executed', deadline);
  const threads: CommitThread[] = [];
  for (const row of [...waiting, ...senders]) {
    const work = textOf(row, 'commit_work') as CommitThread['work'];
    threads.push({
      id: Number(textOf(row, 'id')),
      work: work === 'committing' && isRotationLockedOut ? 'locked-out' : work,
      ...(await readThreadUse(textOf(row, 'os_id'))),
    });
  }
  return { executed: textOf(gtids, 'executed'), threads };
}
