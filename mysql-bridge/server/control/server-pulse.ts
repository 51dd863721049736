import { bellLock } from '../../formats/protocol/node-requests.ts';
import type { Bypasses } from '../../replication/role/core/server-trust.ts';
import { checkBypass, formatFaults } from '../config/settings-check.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { briefWait, semisyncStatusOf, textOf } from './server-facts.ts';

/** What a node asks its server several times a second, in one round trip. */
export interface ServerPulse {
  /** See `ServerAdmin.executedGtids`. Null if a server without semisync has sent no row. */
  readonly executed: string | null;
  /** A session waits for its node; see `formats/protocol/node-requests.ts`. */
  readonly hasRequest: boolean;
  /** Null unless the caller asked for it. */
  readonly bypasses: Bypasses | null;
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

function bypassesOf(rows: readonly SqlRow[], isReplica: boolean): Bypasses {
  const status = semisyncStatusOf(rows);
  const faults = checkBypass(status, textOf(rows[0], 'wait_point'));
  return {
    semisync: faults.map((fault) => formatFaults([fault])),
    isSettingOnly: status.unacknowledged === 0 && status.clients <= 1,
    isReplica,
  };
}
