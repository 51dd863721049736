import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import type { SqlAsk } from '../../mysql-bridge/consistency/compare/table-shape.ts';
import { copySettingsSql } from '../../mysql-bridge/formats/rows/exact-values.ts';
import { textOf } from '../../mysql-bridge/server/control/server-facts.ts';
import { BackupError } from '../../node/backup/errors.ts';
import { connectToSqlPort } from '../client/sql-tls.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import type { Terminal } from '../text/terminal.ts';

export interface SwapSession extends Disposable {
  readonly ask: SqlAsk;
}

/** How long a swap waits for transactions that use its tables. Other sessions queue meanwhile. */
export const lockTimeoutSql = 'SET lock_wait_timeout = 10';

export const driverOptions = {
  supportBigNumbers: true,
  bigNumberStrings: true,
  // Otherwise the driver searches each statement for placeholders.
  queryFormat: (sql: string): string => sql,
} as const;

/** Logs in at the first node that answers. Rejects with RESTORE_REFUSED. */
export async function connectForSwap(target: ImportTarget): Promise<SwapSession> {
  const { user, password, authority, others = [] } = target;
  const failures: unknown[] = [];
  for (const { host, port } of [target, ...others]) {
    const login = { ...driverOptions, host, port, user, password };
    const connection = await connectToSqlPort(login, authority).catch(
      (cause: unknown) => void failures.push(cause),
    );
    if (connection !== undefined) return await swapSessionOn(connection);
  }
  const message = `cannot log in as ${user} at ${addressText(target.host, target.port)}: ${messageOf(failures[0])}`;
  throw new BackupError('RESTORE_REFUSED', message, failures[0]);
}

/** The connection must have `driverOptions`. */
export async function swapSessionOn(connection: Connection): Promise<SwapSession> {
  // A lost connection fails the next statement.
  connection.on('error', () => undefined);
  using closer = new DisposableStack();
  closer.defer(() => connection.destroy());
  const ask: SqlAsk = async (sql) => {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return Array.isArray(rows) ? rows : [];
  };
  // No ALTER TABLE of a swap reads rows. An invisible primary key is copied like any other column.
  await ask(`${copySettingsSql}, autocommit = ON, information_schema_stats_expiry = 0,
    max_execution_time = 0, sql_safe_updates = OFF, @binraft_allow_long_alter = 1
    /*!80030 , show_gipk_in_create_table_and_information_schema = ON */`);
  await ask(lockTimeoutSql);
  const kept = closer.move();
  return { ask, [Symbol.dispose]: () => kept.dispose() };
}

/**
 * Waits until no other copy-back works in the cluster. The lock ends with the session, so only
 * after its last statement. A session that has it does not outlast a change of the primary.
 */
export async function awaitTurn(
  cluster: SqlAsk,
  terminal: Terminal,
  signal?: AbortSignal,
): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    const [row] = await cluster("SELECT GET_LOCK('binraft copy-back', 1) AS is_taken");
    if (textOf(row, 'is_taken') === '1') return;
    if (attempt === 0) terminal.line('… waiting for another --copy-back in this cluster to end');
    signal?.throwIfAborted();
  }
}
