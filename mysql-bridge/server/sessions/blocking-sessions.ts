import type { ApplierBlocker } from '../../replication/role/core/reader-holds.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { blockingLocks, type MetadataLock, queuedLocks } from './metadata-locks.ts';
import { readSessionIds } from './process-list.ts';

// Finds the sessions that block a server's appliers: by metadata locks (DDL that waits for a
// reader, a locked table or instance), by row locks, or by using a table that FLUSH wants to close.

/** The replication tables no longer name a worker that STOP REPLICA waits for. */
const appliers = `
  SELECT THREAD_ID FROM performance_schema.threads
  WHERE NAME IN ('thread/sql/replica_sql', 'thread/sql/replica_worker')`;

/**
 * Selects all granted and pending locks on the objects that an applier holds or waits for. One that
 * runs FLUSH TABLES has no lock, so the tables that it waits for are those for which others wait
 * too. `flushing` has the sessions that wait for a flush.
 */
const metadataLocksSql = (flushing: ReadonlySet<number>): string => `
  WITH appliers AS (${appliers}),
  flushing AS (
    SELECT THREAD_ID FROM performance_schema.threads
    WHERE PROCESSLIST_ID IN (${[...flushing].join(', ') || 'NULL'})
  ),
  listed AS (
    SELECT DISTINCT CONCAT_WS('.', l.OBJECT_TYPE, l.OBJECT_SCHEMA, l.OBJECT_NAME) AS object,
      l.LOCK_TYPE AS type, l.LOCK_STATUS AS status, t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user,
      t.THREAD_ID IN (SELECT THREAD_ID FROM appliers) AS is_applier,
      l.OBJECT_TYPE = 'TABLE' AND t.THREAD_ID IN (SELECT THREAD_ID FROM flushing) AS is_flush,
      l.LOCK_TYPE = 'SHARED_READ' AND l.LOCK_DURATION = 'TRANSACTION'
        AND (t.PROCESSLIST_COMMAND = 'Sleep' OR t.PROCESSLIST_TIME = 0) AS is_closed
    FROM performance_schema.metadata_locks AS l
    JOIN performance_schema.threads AS t ON t.THREAD_ID = l.OWNER_THREAD_ID
  ),
  locks AS (
    SELECT * FROM listed
    UNION
    SELECT object, type, status, NULL, NULL, TRUE, TRUE, FALSE FROM listed
    WHERE is_flush AND EXISTS (SELECT 1 FROM flushing JOIN appliers USING (THREAD_ID))
  )
  SELECT * FROM locks WHERE object IN (SELECT object FROM locks WHERE is_applier)`;

/** Selects who holds rows that an applier wants and, without an object, who waits behind one. */
const rowLocksSql = `
  WITH appliers AS (${appliers})
  SELECT DISTINCT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user,
    CONCAT('rows of ', l.OBJECT_SCHEMA, '.', l.OBJECT_NAME) AS object
  FROM performance_schema.data_lock_waits AS w
  JOIN performance_schema.data_locks AS l ON l.ENGINE_LOCK_ID = w.BLOCKING_ENGINE_LOCK_ID
  JOIN performance_schema.threads AS t ON t.THREAD_ID = w.BLOCKING_THREAD_ID
  WHERE w.REQUESTING_THREAD_ID IN (SELECT THREAD_ID FROM appliers)
    AND w.BLOCKING_THREAD_ID NOT IN (SELECT THREAD_ID FROM appliers) AND l.LOCK_STATUS = 'GRANTED'
  UNION
  SELECT t.PROCESSLIST_ID, t.PROCESSLIST_USER, NULL
  FROM performance_schema.data_lock_waits AS w
  JOIN performance_schema.threads AS t ON t.THREAD_ID = w.REQUESTING_THREAD_ID
  WHERE w.BLOCKING_THREAD_ID IN (SELECT THREAD_ID FROM appliers)
    AND w.REQUESTING_THREAD_ID NOT IN (SELECT THREAD_ID FROM appliers)`;

/** Returns the blocking sessions, except for those of `ownUser`. */
export async function readBlockingSessions(
  connection: SqlConnection,
  options: { readonly timeoutMs: number; readonly ownUser: string },
): Promise<readonly ApplierBlocker[]> {
  const { timeoutMs, ownUser } = options;
  const query = (sql: string): Promise<readonly SqlRow[]> => connection.query(sql, { timeoutMs });
  const flushing = await readSessionIds(query, (row) => row['State'] === 'Waiting for table flush');
  const locks = (await query(metadataLocksSql(flushing))).map(lockOf);
  const ofRows = (await query(rowLocksSql)).map(sessionOf);
  const blocking = new Map(
    [...blockingLocks(locks).map(({ session }) => session), ...ofRows]
      .filter(({ user, object }) => user !== ownUser && object !== '')
      .map((session) => [session.connectionId, session]),
  );
  const hasQueue = [...queuedLocks(locks).map(({ session }) => session), ...ofRows].some(
    ({ user, connectionId }) => user !== ownUser && !blocking.has(connectionId),
  );
  return [...blocking.values()].map((session) => ({ ...session, hasQueue }));
}

function lockOf(row: SqlRow): MetadataLock & { readonly session: ApplierBlocker } {
  const id = textOf(row, 'id');
  const object = textOf(row, 'object');
  return {
    connectionId: id === '' ? null : Number(id),
    isApplier: textOf(row, 'is_applier') === '1',
    object,
    type: textOf(row, 'type'),
    isGranted: textOf(row, 'status') === 'GRANTED',
    awaitsFlush: textOf(row, 'is_flush') === '1',
    isTableClosed: textOf(row, 'is_closed') === '1',
    session: { ...sessionOf(row), object: `a lock (${object.replace('.', ' ')})` },
  };
}

function sessionOf(row: SqlRow): ApplierBlocker {
  return {
    connectionId: Number(textOf(row, 'id')),
    user: textOf(row, 'user'),
    object: textOf(row, 'object'),
  };
}
