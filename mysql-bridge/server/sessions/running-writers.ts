import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from '../control/server-facts.ts';
import { readSessionIds } from './process-list.ts';

// Asks a primary who would keep it from becoming read-only. A statement that writes holds a global
// metadata lock until it has ended or is rolled back. So do LOCK TABLES … WRITE and FLUSH TABLES
// WITH READ LOCK. An event may take that lock at any moment.

export interface RunningWriter {
  readonly connectionId: number;
  readonly user: string;
  /** The name of the scheduled event that it runs; null for a session. */
  readonly event: string | null;
  readonly holdsLock: boolean;
  /** It runs no statement. */
  readonly isIdle: boolean;
  /** It was killed, and is rolling back. */
  readonly isKilled: boolean;
  readonly seconds: number;
}

const namesMax = 3;

const writersSql = `
  SELECT t.PROCESSLIST_ID AS id, t.PROCESSLIST_USER AS user, t.PROCESSLIST_COMMAND AS command,
    t.PROCESSLIST_TIME AS seconds, t.PROCESSLIST_DB AS db, t.PROCESSLIST_INFO AS statement,
    t.NAME = 'thread/sql/event_worker' AS is_event, l.owner IS NOT NULL AS holds_lock
  FROM performance_schema.threads AS t
  LEFT JOIN (
    SELECT DISTINCT OWNER_THREAD_ID AS owner FROM performance_schema.metadata_locks
    WHERE OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND LOCK_STATUS = 'GRANTED'
  ) AS l ON l.owner = t.THREAD_ID
  WHERE t.PROCESSLIST_ID IS NOT NULL AND (t.NAME = 'thread/sql/event_worker'
    OR t.NAME = 'thread/sql/one_connection' AND l.owner IS NOT NULL AND t.PROCESSLIST_USER <> ?)`;

const eventsSql = `
  SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, EVENT_DEFINITION AS body
  FROM information_schema.EVENTS WHERE LAST_EXECUTED IS NOT NULL
  ORDER BY LAST_EXECUTED DESC LIMIT 1000`;

/** The sessions of `ownUser` are left out. */
export async function readRunningWriters(
  connection: SqlConnection,
  { timeoutMs, ownUser }: { readonly timeoutMs: number; readonly ownUser: string },
): Promise<readonly RunningWriter[]> {
  const rows = await connection.query(writersSql, { timeoutMs, values: [ownUser] });
  if (rows.length === 0) return [];
  const query = (sql: string): Promise<readonly SqlRow[]> => connection.query(sql, { timeoutMs });
  const isEvent = (row: SqlRow): boolean => textOf(row, 'is_event') === '1';
  const events = rows.some(isEvent) ? await query(eventsSql) : [];
  const killed = await readSessionIds(query, (row) => row['Command'] === 'Killed');
  return rows.map((row) => ({
    connectionId: Number(textOf(row, 'id')),
    user: textOf(row, 'user'),
    event: isEvent(row) ? eventNameOf(row, events) : null,
    holdsLock: textOf(row, 'holds_lock') === '1',
    isIdle: textOf(row, 'command') === 'Sleep',
    isKilled: killed.has(Number(textOf(row, 'id'))),
    seconds: Number(textOf(row, 'seconds')),
  }));
}

/** MySQL shows only the schema and the current statement of an event's thread. */
function eventNameOf(thread: SqlRow, events: readonly SqlRow[]): string {
  const schema = textOf(thread, 'db');
  const inSchema = events.filter((event) => textOf(event, 'db') === schema);
  const matching = inSchema.filter((event) =>
    textOf(event, 'body').includes(textOf(thread, 'statement')),
  );
  const names = (matching.length > 0 ? matching : inSchema)
    .slice(0, namesMax)
    .map((event) => `${schema}.${textOf(event, 'name')}`);
  return names.join(' or ') || `in ${schema}`;
}
