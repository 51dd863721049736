import { bellLock } from '../../../formats/protocol/node-requests.ts';
import type { Bypasses } from '../../role/core/server-trust.ts';
import { checkBypass, formatFaults, type SemisyncStatus } from '../config/settings-check.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import type { ServerPulse } from './server-admin.ts';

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
  return semisyncStatusOf(pairs(await connection.query(sql, options)));
}

const pulseColumns = `@@GLOBAL.gtid_executed AS executed, IS_USED_LOCK('${bellLock}') AS bell`;
const counterNames = ['status', 'clients', 'no_tx'];
/** Selects only the needed counters, because SHOW GLOBAL STATUS computes hundreds each time. */
const countersSql = `SELECT ${briefWait} VARIABLE_NAME AS Variable_name, VARIABLE_VALUE AS Value,
    @@GLOBAL.rpl_semi_sync_source_wait_point AS wait_point, ${pulseColumns}
  FROM performance_schema.global_status
  WHERE VARIABLE_NAME IN (${counterNames.map((name) => `'Rpl_semi_sync_source_${name}'`).join(', ')})`;

/** See `ServerAdmin.pulse`. `isReplica` is asked when the answer has arrived. */
export async function readPulse(
  connection: SqlConnection,
  options: {
    readonly timeoutMs: number;
    readonly withSemisync: boolean;
    readonly isReplica: () => boolean;
  },
): Promise<ServerPulse> {
  const { timeoutMs, withSemisync, isReplica } = options;
  const sql = withSemisync ? countersSql : `SELECT ${pulseColumns}`;
  const rows = await connection.query(sql, { timeoutMs });
  const [row] = rows;
  return {
    executed: row === undefined ? null : textOf(row, 'executed').replaceAll(/\s/g, ''),
    hasRequest: textOf(row, 'bell') !== '',
    bypasses: withSemisync ? bypassesOf(rows, isReplica()) : null,
  };
}

/** Reads the counters that can show commits without an ack. */
export async function readBypasses(
  connection: SqlConnection,
  options: { readonly timeoutMs: number; readonly isReplica: () => boolean },
): Promise<Bypasses> {
  return bypassesOf(await connection.query(countersSql, options), options.isReplica());
}

function bypassesOf(rows: readonly SqlRow[], isReplica: boolean): Bypasses {
  const status = semisyncStatusOf(pairs(rows));
  const faults = checkBypass(status, textOf(rows[0], 'wait_point'));
  return {
    semisync: faults.map((fault) => formatFaults([fault])),
    isSettingOnly: status.unacknowledged === 0 && status.clients <= 1,
    isReplica,
  };
}

function semisyncStatusOf(status: ReadonlyMap<string, string>): SemisyncStatus {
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
