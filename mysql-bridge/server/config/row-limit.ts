import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { eventBytesMax } from '../../formats/binlog/event-header.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { briefWait } from '../control/server-facts.ts';
import { isAtLeast, type MySqlVersion } from '../mysql-version.ts';
import { chosenOptions } from '../options/option-names.ts';
import type { ServerTuning } from './server-config.ts';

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
const update = `UPDATE ${briefWait} performance_schema.setup_instruments SET`;
const controlRowsSql = `${update} FLAGS = 'controlled', ENABLED = 'YES' WHERE NAME = '${rowMemory}'`;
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
  if (!hasRowLimit(server.version, chosenOptions(server.tuning.extraOptions))) return;
  try {
    for (const sql of [
      `${update} FLAGS = '' WHERE FLAGS = 'controlled'`,
      controlRowsSql,
      `SET GLOBAL connection_memory_limit = ${rowBytesMax}`,
    ])
      await connection.query(sql, { timeoutMs });
  } catch (error) {
    server.logger.warn('mysqld-rows-unlimited', { reason: messageOf(error) });
  }
}

/** Puts the limit in force again if its instrument was changed, and then returns its name. */
export async function restoreRowLimit(
  connection: SqlConnection,
  server: { readonly version: MySqlVersion; readonly chosen: ReadonlyMap<string, string> },
): Promise<readonly string[]> {
  if (!hasRowLimit(server.version, server.chosen)) return [];
  const changed = await connection.query(
    `SELECT ${briefWait} NAME FROM performance_schema.setup_instruments
      WHERE NAME = '${rowMemory}' AND NOT (ENABLED = 'YES' AND FLAGS <=> 'controlled')`,
    { timeoutMs },
  );
  if (changed.length === 0) return [];
  await connection.query(controlRowsSql, { timeoutMs });
  return [rowMemory];
}

function hasRowLimit(version: MySqlVersion, chosen: ReadonlyMap<string, string>): boolean {
  return isAtLeast(version, '8.0.31') && !ownLimits.some((name) => chosen.has(name));
}
