import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import { FatalError } from '../../../base/fatal.ts';
import { classifyAccount } from '../accounts/account-mark.ts';
import { areAccountsWhole, isAccountRefused } from '../accounts/account-repair.ts';
import { checkSettings, formatFaults } from '../config/settings-check.ts';
import { SqlConnection } from '../connection/sql-connection.ts';
import type { SqlRow } from '../connection/sql-session.ts';
import { readVariables } from '../control/server-facts.ts';
import { MySqlServerError } from '../errors.ts';
import type { InternalAccount } from '../mysql-server.ts';
import type { MySqlVersion } from '../mysql-version.ts';

export interface StartProbeOptions {
  /** The server's own directory, and the data directory of MySQL inside it. */
  readonly directory: string;
  readonly dataDirectory: string;
  readonly socketPath: string;
  readonly version: MySqlVersion;
  readonly account: InternalAccount;
  /** The file from which the account's password is derived, for error messages. */
  readonly secretFile?: string;
  readonly clock: Clock;
}

const connectTimeoutMs = scaledDeadline(5_000);

/** mysqld runs, but this node's accounts are missing or lack privileges. */
export class AccountsLostError extends Error {
  override readonly name = 'AccountsLostError';
}

/**
 * Checks a mysqld that is starting: that it answers, is the one that this node started, has safe
 * settings, and accepts this node's accounts.
 */
export class StartProbe {
  readonly #options: StartProbeOptions;

  constructor(options: StartProbeOptions) {
    this.#options = options;
  }

  /** Why the server cannot be used yet, or null. Rejects with what waiting will not cure. */
  async problemOf(connection: SqlConnection): Promise<string | null> {
    let variables: ReadonlyMap<string, string>;
    try {
      variables = await readVariables(connection, { timeoutMs: connectTimeoutMs });
    } catch (error) {
      const answer = isAccountRefused(error) ? await this.#answerOnSocket() : 'none';
      if (answer === 'refused' && (await this.#isOtherSecret())) throw this.otherSecretError;
      if (answer !== 'none') throw new AccountsLostError(messageOf(error));
      return messageOf(error);
    }
    // Another server on our port would answer in place of ours, until our mysqld gives up.
    const socket = variables.get('socket');
    if (socket !== this.#options.socketPath)
      return `another server, with socket ${socket}, has its port`;
    const faults = checkSettings({ variables, role: 'replica', version: this.#options.version });
    if (faults.length > 0) throw new FatalError('MYSQL_SETTING_UNSAFE', formatFaults(faults));
    const { account } = this.#options;
    if (await areAccountsWhole(connection, account, { timeoutMs: connectTimeoutMs })) return null;
    throw new AccountsLostError(`${account.user} lacks an account, or privileges`);
  }

  /** Another server may hold our port, but only the one that we started has our socket. */
  async #answerOnSocket(): Promise<'welcome' | 'refused' | 'none'> {
    const { account } = this.#options;
    try {
      await this.#askOnSocket(account, 'SELECT 1');
      // Only the account for the port is gone.
      return 'welcome';
    } catch (error) {
      return isAccountRefused(error) ? 'refused' : 'none';
    }
  }

  /** Whether the refused account exists, but was created with another cluster secret. */
  async #isOtherSecret(): Promise<boolean> {
    const { account, directory } = this.#options;
    const mark = await classifyAccount(this.#options.dataDirectory, this.#options);
    if (mark !== 'unknown') return mark === 'another';
    // Version 0.1.0a recorded no digest. If root is refused too, all accounts were replaced.
    const password = await readFile(join(directory, 'root.password'), 'utf8').catch(() => '');
    const sql = 'SELECT User FROM mysql.user WHERE User = ?';
    const root = { user: 'root', password: password.trim() };
    const found = await this.#askOnSocket(root, sql, [account.user]).catch(() => []);
    return found.length > 0;
  }

  async #askOnSocket(
    account: InternalAccount,
    sql: string,
    values: readonly string[] = [],
  ): Promise<readonly SqlRow[]> {
    const endpoint = { kind: 'socket', path: this.#options.socketPath } as const;
    const connection = new SqlConnection({ ...account, endpoint }, this.#options.clock);
    try {
      return await connection.query(sql, { values, timeoutMs: connectTimeoutMs });
    } finally {
      connection.close();
    }
  }

  get otherSecretError(): MySqlServerError {
    const { secretFile = 'its file' } = this.#options;
    const message = `the cluster secret in ${secretFile} is not the one that this node's data was made with`;
    return new MySqlServerError('MYSQL_ACCESS_DENIED', message);
  }
}
