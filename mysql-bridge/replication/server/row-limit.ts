import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { eventBytesMax } from '../../formats/binlog/event-header.ts';
import { isAtLeast, type MySqlVersion } from './mysql-version.ts';
import { chosenOptions } from './option-names.ts';
import type { ServerTuning } from './server-config.ts';
import type { SqlConnection } from './sql-connection.ts';

// Limits the size of one row change. MySQL accepts any size, but cannot send a row that exceeds the
// maximum event size. That commit and all later ones would wait until the node gives up leadership.
// No setting limits a row. But MySQL packs each row with a BLOB under one memory instrument, and a
// session's memory limit can be applied to chosen instruments (MySQL manual, "The setup_instruments
// Table", FLAGS).

/** The margin is for the headers of the event and of its packet. */
export const rowBytesMax: number = eventBytesMax - 4096;

/** The instrument for the before and after images of a row on their way to the binlog. */
const rowMemory = 'memory/sql/Row_data_memory::memory';
const ownLimits: readonly string[] = ['connection_memory_limit', 'global_connection_memory_limit'];
const timeoutMs = scaledDeadline(5_000);

/**
 * Makes a new session that changes a larger row end with error 4082 and roll back. Does nothing if
 * the server is too old, or the user's own options limit memory. Never rejects: without the limit
 * such a row causes a failover, but no data loss.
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
