import { dirname, join } from 'node:path';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { SqlConnection } from '../mysql-bridge/server/connection/sql-connection.ts';
import type { OpenSqlSession } from '../mysql-bridge/server/connection/sql-session.ts';
import { timeZoneRows } from '../mysql-bridge/server/control/time-zone-rows.ts';
import type { InternalAccount, MySqlInstallation } from '../mysql-bridge/server/mysql-server.ts';
import { failureOf, runProgram } from '../mysql-bridge/server/process/run-program.ts';

const zoneDirectory = '/usr/share/zoneinfo';
const printMs = 60_000;
/** `mysql_tzinfo_to_sql` prints about 5 MB. */
const printedBytesMax = 64 * 1024 * 1024;
/** The timeout of each statement. The COMMIT waits for a quorum. */
const statementMs = 30_000;

export interface TimeZonesOptions {
  readonly installation: MySqlInstallation;
  readonly account: InternalAccount;
  readonly port: number;
  readonly clock: Clock;
  readonly openSession?: OpenSqlSession;
}

/** Loads the time zone tables on a primary if they are empty. Never rejects. */
export async function ensureTimeZones(
  options: TimeZonesOptions & { readonly logger: Logger },
): Promise<void> {
  try {
    options.logger.info('time-zones', { brought: await loadTimeZones(options) });
  } catch (thrown) {
    // The next primary tries again.
    options.logger.warn('time-zones-missing', { reason: messageOf(thrown) });
  }
}

/**
 * Loads this machine's time zones in one replicated transaction. If each node loaded its own, a
 * replica could lack a name that the primary has. Returns the number of zones loaded, which is 0 if
 * the tables were not empty.
 */
export async function loadTimeZones(options: TimeZonesOptions): Promise<number> {
  const { account, clock, installation, openSession, port } = options;
  const endpoint = { kind: 'port', port } as const;
  const connection = new SqlConnection({ ...account, endpoint }, clock, openSession);
  const run = (sql: string): ReturnType<SqlConnection['query']> =>
    connection.query(sql, { timeoutMs: statementMs });
  try {
    const found = await run('SELECT 1 FROM mysql.time_zone_name LIMIT 1');
    if (found.length > 0) return 0;
    const { zones, statements } = timeZoneRows(await printedZones(installation));
    for (const sql of ['START TRANSACTION', ...statements, 'COMMIT']) await run(sql);
    return zones;
  } finally {
    connection.close();
  }
}

/** Runs the `mysql_tzinfo_to_sql` that belongs to this mysqld. */
async function printedZones({ mysqldCommand }: MySqlInstallation): Promise<string> {
  const program = join(dirname(mysqldCommand.at(-1) ?? ''), '..', 'bin', 'mysql_tzinfo_to_sql');
  const command = [...mysqldCommand.slice(0, -1), program, zoneDirectory];
  const printed = await runProgram(command, {
    timeoutMs: printMs,
    outputBytesMax: printedBytesMax,
  });
  if (printed.status !== 0) throw new Error(`${program} failed: ${failureOf(printed)}`);
  return printed.stdout;
}
