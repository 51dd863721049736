import { messageWithoutValues } from '../../formats/sql/without-values.ts';
import {
  type ApplierFailure,
  applierFailureOf,
} from '../../replication/role/core/applier-errors.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { textOf } from './server-facts.ts';

/** The state of the receiver or of the applier, and its last error. */
export interface ReplicaHalf {
  /** Only the receiver can be `connecting`. */
  readonly state: 'running' | 'connecting' | 'stopped';
  /** MySQL's error number and message; null if there is none. */
  readonly error: string | null;
}

/** The relevant columns of SHOW REPLICA STATUS. */
export interface ReplicaStatus {
  readonly receiver: ReplicaHalf;
  readonly applier: ReplicaHalf;
  /** GTIDs received so far, applied or not. */
  readonly retrieved: string;
  /** MySQL's own estimate; null when it has none. */
  readonly lagSeconds: number | null;
}

export async function readReplicaStatus(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<ReplicaStatus | null> {
  const [row] = await connection.query('SHOW REPLICA STATUS', options);
  return row === undefined ? null : replicaStatusOf(row);
}

/**
 * Returns the error that stopped the applier, or null. If several workers have one, it returns the
 * first, which stopped the others.
 */
export async function readApplierFailure(
  connection: SqlConnection,
  options: { readonly timeoutMs: number },
): Promise<ApplierFailure | null> {
  const failureIn = async ([table, transaction]: ApplierTable): Promise<ApplierFailure | null> => {
    const sql = `SELECT ${transaction} AS gtid, LAST_ERROR_NUMBER AS number, LAST_ERROR_MESSAGE AS message
      FROM performance_schema.${table} WHERE LAST_ERROR_NUMBER <> 0 ORDER BY LAST_ERROR_TIMESTAMP LIMIT 1`;
    const [row] = await connection.query(sql, options);
    if (row === undefined) return null;
    const number = Number(textOf(row, 'number'));
    return applierFailureOf({ gtid: textOf(row, 'gtid'), number, message: textOf(row, 'message') });
  };
  const failure = (await failureIn(workers)) ?? (await failureIn(coordinator));
  // The coordinator repeats a worker's error without what it was about. The worker's own row is
  // missing for a moment while the applier stops, so the next call will have it.
  return failure?.error.startsWith(stoppedByWorker) === true ? null : failure;
}

const stoppedByWorker = 'Coordinator stopped because there were error(s) in the worker';

type ApplierTable = readonly [name: string, transactionColumn: string];
const workers: ApplierTable = ['replication_applier_status_by_worker', 'APPLYING_TRANSACTION'];
const coordinator: ApplierTable = [
  'replication_applier_status_by_coordinator',
  'PROCESSING_TRANSACTION',
];

/** Reads one row of SHOW REPLICA STATUS. */
export function replicaStatusOf(row: SqlRow): ReplicaStatus {
  const lag = textOf(row, 'Seconds_Behind_Source');
  return {
    receiver: {
      state: stateOf(textOf(row, 'Replica_IO_Running')),
      error: errorOf(row, 'Last_IO'),
    },
    applier: {
      state: stateOf(textOf(row, 'Replica_SQL_Running')),
      error: errorOf(row, 'Last_SQL'),
    },
    retrieved: textOf(row, 'Retrieved_Gtid_Set').replaceAll(/\s/g, ''),
    lagSeconds: lag === '' ? null : Number(lag),
  };
}

/** Returns messages on what is wrong with a server that should be replicating. */
export function replicaFaultsOf(status: ReplicaStatus | null): readonly string[] {
  if (status === null) return ['replication was never configured'];
  return [...faultsOfHalf('receiver', status.receiver), ...faultsOfHalf('applier', status.applier)];
}

/** Whether a message of `replicaFaultsOf` is an applier's error, as opposed to a requested stop. */
export function isApplierError(fault: string): boolean {
  return /^applier \w+: \d/.test(fault);
}

function faultsOfHalf(name: string, half: ReplicaHalf): readonly string[] {
  if (half.error !== null) {
    const error = name === 'applier' ? messageWithoutValues(half.error) : half.error;
    return [`${name} ${half.state}: ${error}`];
  }
  return half.state === 'stopped' ? [`${name} stopped`] : [];
}

function stateOf(text: string): ReplicaHalf['state'] {
  if (text === 'Yes') return 'running';
  return text === 'Connecting' ? 'connecting' : 'stopped';
}

function errorOf(row: SqlRow, prefix: string): string | null {
  const number = textOf(row, `${prefix}_Errno`);
  return number === '' || number === '0' ? null : `${number} ${textOf(row, `${prefix}_Error`)}`;
}
