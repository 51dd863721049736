import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { escape as quote } from 'mysql2';
import type { Clock } from '../../../base/clock.ts';
import { accountRefusals, missingPrivilegeErrors } from '../../formats/protocol/error-classes.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { textOf } from '../control/server-facts.ts';
import { writeSecret } from '../disk/data-directory.ts';
import { MySqlServerError } from '../errors.ts';
import type { InternalAccount } from '../mysql-server.ts';
import { failureOf, runProgram } from '../process/run-program.ts';
import { identifiedByHash } from './stored-password.ts';

const stallMs = 5 * 60 * 1000;

/** Whether a login is refused for a reason that a new account would cure. */
export function isAccountRefused(error: unknown): boolean {
  return (
    error instanceof MySqlServerError && accountRefusals.includes(error.serverErrorNumber ?? 0)
  );
}

/** Whether both of the node's internal accounts exist, and have their privileges. */
export async function areAccountsWhole(
  connection: SqlConnection,
  account: InternalAccount,
  options: { readonly timeoutMs: number },
): Promise<boolean> {
  const sql = `SELECT COUNT(*) AS whole FROM mysql.user
    WHERE User = ? AND Host IN ('localhost', '127.0.0.1') AND account_locked = 'N'
      AND Super_priv = 'Y' AND Repl_slave_priv = 'Y' AND Create_user_priv = 'Y' AND Grant_priv = 'Y'`;
  try {
    const [row] = await connection.query(sql, { ...options, values: [account.user] });
    return textOf(row, 'whole') === '2';
  } catch (error) {
    if (!(error instanceof MySqlServerError)) throw error;
    if (missingPrivilegeErrors.includes(error.serverErrorNumber ?? 0)) return false;
    throw error;
  }
}

/**
 * Recreates the node's internal accounts on a stopped server. The server runs briefly without
 * networking and without a binlog, so that no errant transaction results. It must have been shut
 * down gracefully, because crash recovery needs the binlog.
 */
export async function repairAccounts(options: {
  /** The server's command line, with its configuration and data directory. */
  readonly command: readonly string[];
  readonly account: InternalAccount;
  readonly directory: string;
  readonly clock: Clock;
}): Promise<void> {
  const script = join(options.directory, 'repair.sql');
  await writeSecret(script, await repairStatements(options.account));
  try {
    const command = [
      ...options.command,
      '--skip-log-bin',
      '--skip-networking',
      '--super-read-only=OFF',
      '--read-only=OFF',
      `--init-file=${script}`,
    ];
    const result = await runProgram(command, { timeoutMs: stallMs, progressClock: options.clock });
    if (result.status === 0) return;
    const message = `the accounts of this node could not be recreated: ${failureOf(result)}`;
    throw new MySqlServerError('MYSQL_START_FAILED', message);
  } finally {
    await rm(script, { force: true });
  }
}

/** mysqld wants each statement on one line (MySQL manual, init_file). */
async function repairStatements(account: InternalAccount): Promise<string> {
  const identified = `${await identifiedByHash(account.password)} PASSWORD EXPIRE NEVER`;
  const statements = ['localhost', '127.0.0.1'].flatMap((host) => {
    const name = `${quote(account.user)}@${quote(host)}`;
    return [
      `DROP USER IF EXISTS ${name}`,
      `CREATE USER ${name} ${identified}`,
      `GRANT ALL ON *.* TO ${name} WITH GRANT OPTION`,
    ];
  });
  return [...statements, 'SHUTDOWN'].map((statement) => `${statement};\n`).join('');
}
