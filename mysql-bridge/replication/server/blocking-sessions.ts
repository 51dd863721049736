import type { ApplierBlocker } from '../role/core/reader-holds.ts';
import { blockingConnections, type MetadataLock } from './metadata-locks.ts';
import { textOf } from './server-facts.ts';
import type { SqlConnection } from './sql-connection.ts';
import type { SqlRow } from './sql-session.ts';

// Finds the sessions that block a server's appliers: by metadata locks (DDL that waits for a
// reader, a locked table or instance), by row locks, or by using a table that FLUSH wants to close.

/** The replication tables no longer name a worker that STOP REPLICA waits for. */
const appliers = `
  SELECT THREAD_ID FROM performance_schema.threads
  WHERE NAME IN ('thread/sql/replica_sql', 'thread/sql/replica_worker')`;

/** Selects all granted and pending locks on the objects that an applier waits for. */
const metadataLocksSql = `
  WITH appliers AS (${appliers}),
  locks AS (
    SELECT CONCAT_WS('.', l.OBJECT_TYPE, l.OBJECT_SCHEMA, l.OBJECT_NAME) AS object, l.LOCK_TYPE AS type,
      l.LOCK_STATUS AS status, t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user,
      t.THREAD_ID IN (SELECT THREAD_ID FROM appliers) AS is_applier,
      l.OBJECT_TYPE = 'TABLE' AND t.PROCESSLIST_STATE = 'Waiting for table flush' AS is_flush
    FROM performance_schema.metadata_locks AS l
    JOIN performance_schema.threads AS t ON t.THREAD_ID = l.OWNER_THREAD_ID
  )
  SELECT * FROM locks
  WHERE object IN (SELECT object FROM locks WHERE is_applier AND (status = 'PENDING' OR is_flush))`;

const rowLocksSql = `
  WITH appliers AS (${appliers})
  SELECT DISTINCT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user,
    CONCAT('rows of ', l.OBJECT_SCHEMA, '.', l.OBJECT_NAME) AS object
  FROM performance_schema.data_lock_waits AS w
  JOIN performance_schema.data_locks AS l ON l.ENGINE_LOCK_ID = w.BLOCKING_ENGINE_LOCK_ID
  JOIN performance_schema.threads AS t ON t.THREAD_ID = w.BLOCKING_THREAD_ID
  WHERE w.REQUESTING_THREAD_ID IN (SELECT THREAD_ID FROM appliers)
    AND w.BLOCKING_THREAD_ID NOT IN (SELECT THREAD_ID FROM appliers)`;

/** Returns the blocking sessions, except for those of `ownUser`. */
export async function readBlockingSessions(
  connection: SqlConnection,
  options: { readonly timeoutMs: number; readonly ownUser: string },
): Promise<readonly ApplierBlocker[]> {
  const { timeoutMs, ownUser } = options;
  const locks = await connection.query(metadataLocksSql, { timeoutMs });
  const blocking = blockingConnections(locks.map(lockOf));
  const holdsObject = locks
    .filter((row) => blocking.has(Number(textOf(row, 'id'))))
    .map((row) => ({ ...row, object: `a lock (${textOf(row, 'object').replace('.', ' ')})` }));
  const holdsRows = await connection.query(rowLocksSql, { timeoutMs });
  const sessions = new Map<number, ApplierBlocker>();
  for (const row of [...holdsObject, ...holdsRows]) {
    const session = sessionOf(row);
    if (session.user !== ownUser) sessions.set(session.connectionId, session);
  }
  return [...sessions.values()];
}

function lockOf(row: SqlRow): MetadataLock {
  const id = textOf(row, 'id');
  // A thread that waits for a table flush already holds its lock. Treat it as a pending exclusive
  // one.
  const isFlush = textOf(row, 'is_flush') === '1';
  return {
    connectionId: id === '' ? null : Number(id),
    isApplier: textOf(row, 'is_applier') === '1',
    object: textOf(row, 'object'),
    type: isFlush ? 'EXCLUSIVE' : textOf(row, 'type'),
    isGranted: textOf(row, 'status') === 'GRANTED' && !isFlush,
  };
}

function sessionOf(row: SqlRow): ApplierBlocker {
  return {
    connectionId: Number(textOf(row, 'id')),
    user: textOf(row, 'user'),
    object: textOf(row, 'object'),
  };
}
