import type { LockWait } from '../../formats/protocol/holdings.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { type MetadataLock, waitsFor } from './metadata-locks.ts';

type Query = (sql: string) => Promise<readonly SqlRow[]>;
type SessionLock = MetadataLock & { readonly connectionId: number };

/** The name of a lock from GET_LOCK may have any bytes. */
const metadataLocksSql = (blockers: readonly number[]): string => `
  SELECT DISTINCT PROCESSLIST_ID AS id, LOCK_TYPE AS type, LOCK_STATUS AS status,
    CONCAT_WS('.', OBJECT_TYPE, HEX(OBJECT_SCHEMA), HEX(OBJECT_NAME)) AS object
  FROM performance_schema.metadata_locks
  STRAIGHT_JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
  WHERE LOCK_STATUS = 'PENDING'
    OR (LOCK_STATUS = 'GRANTED' AND PROCESSLIST_ID IN (${blockers.join(', ')}))`;

/**
 * `BLOCKING_THREAD_ID` is of no use: the lock on an inserted row is created by the first thread
 * that waits for it, and is listed under that thread. A transaction takes its table locks itself.
 * The index keeps MySQL from listing the row locks of all other sessions.
 */
const rowWaitsSql = (blockers: readonly number[]): string => `
  SELECT DISTINCT waiter.PROCESSLIST_ID AS waiter, blocking.id AS blocker
  FROM performance_schema.data_lock_waits
  STRAIGHT_JOIN (
    SELECT DISTINCT PROCESSLIST_ID AS id, ENGINE_TRANSACTION_ID AS transaction_id
    FROM performance_schema.threads
    STRAIGHT_JOIN performance_schema.data_locks FORCE INDEX (THREAD_ID)
      ON data_locks.THREAD_ID = threads.THREAD_ID
    WHERE PROCESSLIST_ID IN (${blockers.join(', ')}) AND LOCK_TYPE = 'TABLE'
  ) AS blocking ON transaction_id = BLOCKING_ENGINE_TRANSACTION_ID
  STRAIGHT_JOIN performance_schema.threads AS waiter ON waiter.THREAD_ID = REQUESTING_THREAD_ID`;

/**
 * Who waits for a row lock, a metadata lock or a named lock that one of `blockers` holds, or has
 * requested first.
 */
export async function readLockWaits(
  query: Query,
  blockers: readonly number[],
): Promise<readonly LockWait[]> {
  const locks = (await query(metadataLocksSql(blockers))).map(lockOf);
  const ids = new Set(blockers);
  const ofBlockers = locks.filter(({ connectionId }) => ids.has(connectionId));
  const byObject = Map.groupBy(ofBlockers, ({ object }) => object);
  const forObjects = locks
    .filter(({ isGranted }) => !isGranted)
    .flatMap((wanted) =>
      (byObject.get(wanted.object) ?? [])
        .filter((lock) => lock.connectionId !== wanted.connectionId && waitsFor(wanted, lock))
        .map((lock) => ({ waiter: wanted.connectionId, blocker: lock.connectionId })),
    );
  // Whoever has locked a row also has a metadata lock on its table.
  const lockers = new Set(ofBlockers.map(({ connectionId }) => connectionId));
  return [...forObjects, ...(await readRowWaits(query, [...lockers]))];
}

async function readRowWaits(query: Query, blockers: readonly number[]): Promise<LockWait[]> {
  if (blockers.length === 0) return [];
  const rows = await query(rowWaitsSql(blockers));
  return rows.map((row) => ({ waiter: Number(row['waiter']), blocker: Number(row['blocker']) }));
}

function lockOf(row: SqlRow): SessionLock {
  return {
    connectionId: Number(row['id']),
    isApplier: false,
    object: textOf(row, 'object'),
    type: textOf(row, 'type'),
    isGranted: textOf(row, 'status') === 'GRANTED',
  };
}
