import { escape as quote } from 'mysql2';
import { z } from 'zod';
import type { Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import type { CheckReporting } from '../../../base/failing-checks.ts';
import type { Logger } from '../../../base/logger.ts';
import { type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import { clusterSettings, settingsRole } from '../../formats/protocol/cluster-settings.ts';
import { bellLock, receiptLock, ticketForm } from '../../formats/protocol/node-requests.ts';
import type { AccountChanges } from '../../replication/ledger/account-changes.ts';
import { SqlConnection } from '../../server/connection/sql-connection.ts';
import type { InternalAccount, MySqlServer } from '../../server/mysql-server.ts';
import { NodeRequestHandler } from './node-request-handler.ts';

const timeoutMs = scaledDeadline(5000);

/** An administrator can write any attribute, so nothing in it is trusted. */
const texts = z.record(z.string(), z.coerce.string()).catch({});
const attributeSchema = z
  .object({ settings: texts, revisions: texts })
  .catch({ settings: {}, revisions: {} });

export interface SettingsManagerOptions extends CheckReporting {
  readonly server: Pick<MySqlServer, 'pid' | 'socketPath'>;
  readonly account: InternalAccount;
  /** Whether the server has started and accepts statements. */
  readonly isServerUp: () => boolean;
  /** Learns of each `SET GLOBAL`, because new sessions then begin with other settings. */
  readonly changes?: Pick<AccountChanges, 'during'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The state of one setting in the current mysqld process. */
interface Applied {
  /** The value that the server started with, from `mysql.options` or MySQL's default. */
  readonly original: string;
  /** What the cluster asked for: undefined if nothing, null while the outcome is unknown. */
  readonly wanted: string | undefined | null;
  readonly isRefused: boolean;
}

/**
 * Gives this node's server the cluster-wide settings that its own data holds, and serves the
 * requests of its sessions.
 */
export class SettingsManager {
  readonly #options: SettingsManagerOptions;
  readonly #connection: SqlConnection;
  readonly #task: ScheduledTask;
  readonly #applied = new Map<string, Applied>();
  readonly #desk = new NodeRequestHandler((sql) => this.#connection.query(sql, { timeoutMs }));
  #pid: number | null = null;
  #isRung = false;

  constructor(options: SettingsManagerOptions) {
    const { account, server, clock, logger } = options;
    const endpoint = { kind: 'socket', path: server.socketPath } as const;
    this.#options = options;
    this.#connection = new SqlConnection({ ...account, endpoint }, clock);
    this.#task = schedule(options, 'clusterSettings', {
      run: () => this.#poll(),
      isUrgent: () => this.#isRung || server.pid !== this.#pid,
      onFailure: (thrown) => logger.debug('settings-not-read', { reason: messageOf(thrown) }),
    });
  }

  close(): void {
    void this.#task.stop();
    this.#connection.close();
  }

  async #poll(): Promise<void> {
    const { server, isServerUp } = this.#options;
    if (!isServerUp()) return;
    if (server.pid !== this.#pid) this.#applied.clear();
    this.#pid = server.pid;
    const [row] = await this.#connection.query(
      `SELECT IS_USED_LOCK(?) IS NOT NULL AS is_rung, @receipts AS receipts,
         (SELECT User_attributes->>'$.metadata' FROM mysql.user WHERE User = ? AND Host = '%')
         AS attribute`,
      { values: [bellLock, settingsRole], timeoutMs },
    );
    const applied = await this.#applyAll(JSON.parse(String(row?.['attribute'] ?? null)));
    this.#isRung = Number(row?.['is_rung']) === 1;
    const receipts = this.#isRung ? [...applied, ...(await this.#desk.serve())] : [];
    if (String(row?.['receipts'] ?? '') === receipts.join()) return;
    // The variable lists the locks that this connection holds, and is lost together with them.
    const locks = receipts.map((name) => `, GET_LOCK(${quote(name)}, 0)`).join('');
    await this.#connection.query(`DO RELEASE_ALL_LOCKS()${locks}`, { timeoutMs });
    await this.#connection.query('SET @receipts = ?', { values: [receipts.join()], timeoutMs });
  }

  /** Returns a receipt for each revision. */
  async #applyAll(attribute: unknown): Promise<readonly string[]> {
    const { settings, revisions } = attributeSchema.parse(attribute);
    for (const name of clusterSettings.keys()) {
      if (settings[name] !== this.#applied.get(name)?.wanted)
        await this.#apply(name, settings[name]);
    }
    const isRefused = (name: string): boolean => this.#applied.get(name)?.isRefused === true;
    return [...Map.groupBy(clusterSettings.keys(), (name) => revisions[name] ?? '')]
      .filter(([revision]) => ticketForm.test(revision))
      .map(([revision, names]) => receiptLock(names.some(isRefused) ? 'failed' : 'done', revision));
  }

  /** Without `wanted`, the setting returns to its original value. */
  async #apply(name: string, wanted: string | undefined): Promise<void> {
    const { logger } = this.#options;
    const original = this.#applied.get(name)?.original ?? (await this.#read(name));
    // Recorded first, because a statement whose answer is lost may have changed the value.
    this.#applied.set(name, { original, wanted: null, isRefused: false });
    const value = wanted === undefined ? original : clusterSettings.get(name)?.parse(wanted);
    const refusal = typeof value === 'string' ? await this.#set(name, value) : 'it is not allowed';
    this.#applied.set(name, { original, wanted, isRefused: refusal !== null });
    if (refusal === null) logger.info('setting-applied', { name, value });
    else logger.warn('setting-refused', { name, value: wanted, reason: refusal });
  }

  async #read(name: string): Promise<string> {
    const sql = `SELECT CAST(@@GLOBAL.${name} AS CHAR) AS value`;
    const [row] = await this.#connection.query(sql, { timeoutMs });
    return String(row?.['value']);
  }

  /** Null on success, or the server's reason for refusing the value. */
  async #set(name: string, value: string): Promise<string | null> {
    const literal = /^\d+(?:\.\d+)?$/.test(value) ? value : quote(value);
    const set = (): Promise<unknown> =>
      this.#connection.query(`SET GLOBAL ${name} = ${literal}`, { timeoutMs });
    try {
      await (this.#options.changes?.during(set) ?? set());
      return null;
    } catch (thrown) {
      if (codeOf(thrown) === 'MYSQL_STATEMENT_FAILED') return messageOf(thrown);
      throw thrown;
    }
  }
}
