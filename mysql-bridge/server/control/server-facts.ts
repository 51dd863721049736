import type { SemisyncStatus } from '../config/settings-check.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';

/** A hint for periodic queries: they fail after a second if a user's lock is in the way. */
export const briefWait = '/*+ SET_VAR(lock_wait_timeout = 1) */';

/** SHOW GLOBAL VARIABLES, by name. With `names`, only those variables. */
export async function readVariables(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
  names: readonly string[] = [],
): Promise<ReadonlyMap<string, string>> {
  const filter = names.length === 0 ? '' : ` WHERE Variable_name IN ('${names.join("', '")}')`;
  return pairs(await connection.query(`SHOW GLOBAL VARIABLES${filter}`, options));
}

/** The counters of the semisync source plugin. */
export async function readSemisyncStatus(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<SemisyncStatus> {
  const sql = "SHOW GLOBAL STATUS LIKE 'Rpl\\_semi\\_sync\\_source\\_%'";
  return semisyncStatusOf(await connection.query(sql, options));
}

export function semisyncStatusOf(rows: readonly SqlRow[]): SemisyncStatus {
  const status = pairs(rows);
  const count = (name: string): number => Number(status.get(`Rpl_semi_sync_source_${name}`) ?? 0);
  return {
    isWaiting: status.get('Rpl_semi_sync_source_status') === 'ON',
    clients: count('clients'),
    unacknowledged: count('no_tx'),
    waitingSessions: count('wait_sessions'),
  };
}

function pairs(rows: readonly SqlRow[]): ReadonlyMap<string, string> {
  return new Map(rows.map((row) => [textOf(row, 'Variable_name'), textOf(row, 'Value')]));
}

/** A column as text; empty when it is NULL or missing. */
export function textOf(row: SqlRow | undefined, column: string): string {
  const value = row?.[column];
  if (value === null || value === undefined) return '';
  return typeof value === 'string' ? value : String(value);
}
