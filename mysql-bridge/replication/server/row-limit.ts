import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { eventBytesMax } from '../../formats/binlog/event-header.ts';
import { isAtLeast, type MySqlVersion } from './mysql-version.ts';
import { chosenOptions } from './option-names.ts';
import type { ServerTuning } from './server-config.ts';
import type { SqlConnection } from './sql-connection.ts';

// A server takes a row change of any size, and cannot send one that is larger than an event may be:
// its commit, and all behind it, would wait until the lead is given up. No setting limits a row.
// But each row with a BLOB is packed into memory of one kind, and a session's memory can be limited
// to kinds that we choose (MySQL manual, "The setup_instruments Table", FLAGS).

/** The rest is for the head of its event, and of the packet around that. */
export const rowBytesMax: number = eventBytesMax - 4096;

/** Old and new values of one row, on their way to the binlog. */
const rowMemory = 'memory/sql/Row_data_memory::memory';
const ownLimits: readonly string[] = ['connection_memory_limit', 'global_connection_memory_limit'];
const timeoutMs = scaledDeadline(5_000);

/**
 * From now on a new session that changes a larger row ends with error 4082, and is rolled back. Not
 * where the server is too old, or the user's own options limit memory. Never rejects: without the
 * limit such a row costs a failover, and nothing is lost.
 */
export async function limitRows(
  connection: SqlConnection,
  server: {
    readonly version: MySqlVersion;
    readonly tuning: ServerTuning;
    readonly logger: Logger;
  },
): Promise<void> {
  const chosen = chosenOptions(server.tuning.extraOptions);
  if (!isAtLeast(server.version, '8.0.31') || ownLimits.some((name) => chosen.has(name))) return;
  const update = 'UPDATE performance_schema.setup_instruments SET';
  try {
    for (const sql of [
      `${update} FLAGS = '' WHERE FLAGS = 'controlled'`,
      `${update} FLAGS = 'controlled', ENABLED = 'YES' WHERE NAME = '${rowMemory}'`,
      `SET GLOBAL connection_memory_limit = ${rowBytesMax}`,
    ])
      await connection.query(sql, { timeoutMs });
  } catch (error) {
    server.logger.warn('mysqld-rows-unlimited', { reason: messageOf(error) });
  }
}
