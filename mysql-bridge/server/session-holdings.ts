import type { ServerHoldings, SessionHoldings } from '../protocol/holdings.ts';
import { textOf } from './server-facts.ts';
import type { SqlRow } from './sql-session.ts';

// Temporary tables are all InnoDB, because the other engines are disabled. A server that does not
// show the locks of this very statement has been told to hide locks, and reports no session.
const sessionsSql = `
  SELECT PROCESSLIST_ID AS id, 'session' AS kind, '' AS name
    FROM performance_schema.threads WHERE TYPE = 'FOREGROUND' AND EXISTS (
      SELECT 1 FROM performance_schema.metadata_locks WHERE OWNER_THREAD_ID = PS_CURRENT_THREAD_ID())
  UNION ALL SELECT PROCESSLIST_ID, 'variable', VARIABLE_NAME
    FROM performance_schema.user_variables_by_thread JOIN performance_schema.threads USING (THREAD_ID)
  UNION ALL SELECT PROCESSLIST_ID, IF(LOCK_DURATION = 'EXPLICIT'
      OR LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_READ_WRITE'), 'lasting lock', 'lock'), ''
    FROM performance_schema.metadata_locks
    JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
  UNION ALL SELECT ID, 'temporary table', ''
    FROM information_schema.INNODB_SESSION_TEMP_TABLESPACES
    WHERE PURPOSE = 'USER' AND STATE = 'ACTIVE'`;

const defaultsSql = `
  SELECT VARIABLE_NAME AS name, COALESCE(server.VARIABLE_VALUE, own.VARIABLE_VALUE, '') AS value
  FROM performance_schema.session_variables AS own
  LEFT JOIN performance_schema.global_variables AS server USING (VARIABLE_NAME)
  WHERE server.VARIABLE_NAME IS NULL OR VARIABLE_NAME IN (
    SELECT VARIABLE_NAME FROM performance_schema.variables_by_thread
    WHERE THREAD_ID = PS_CURRENT_THREAD_ID())`;

export async function readHoldings(
  query: (sql: string) => Promise<readonly SqlRow[]>,
): Promise<ServerHoldings> {
  const byId = Map.groupBy(await query(sessionsSql), (row) => Number(textOf(row, 'id')));
  const known = [...byId].filter(([, rows]) => has(rows, 'session'));
  const defaults = await query(defaultsSql);
  return {
    sessions: new Map(known.map(([id, rows]) => [id, holdingsOf(rows)])),
    defaults: new Map(defaults.map((row) => [textOf(row, 'name'), textOf(row, 'value')])),
  };
}

function holdingsOf(rows: readonly SqlRow[]): SessionHoldings {
  const variables = rows.filter((row) => textOf(row, 'kind') === 'variable');
  const someLocks = has(rows, 'lock') ? 'some' : 'none';
  return {
    variables: variables.map((row) => textOf(row, 'name')),
    hasTemporaryTables: has(rows, 'temporary table'),
    locks: has(rows, 'lasting lock') ? 'lasting' : someLocks,
  };
}

function has(rows: readonly SqlRow[], kind: string): boolean {
  return rows.some((row) => textOf(row, 'kind') === kind);
}
