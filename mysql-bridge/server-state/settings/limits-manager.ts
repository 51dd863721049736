import { escape as quote } from 'mysql2';
import { scaledDeadline } from '../../../base/deadline.ts';
import { messageOf } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { EntryKind } from '../../../raft/core/entry.ts';
import { formatGtid } from '../../formats/binlog/gtid.ts';
import type { ReceivedTransaction } from '../../replication/intake/binlog-intake.ts';
import { readStatement } from '../../replication/ledger/read-statement.ts';
import { type AttributeRow, readAccounts } from '../../server/accounts/account-rows.ts';
import type { SqlConnection } from '../../server/connection/sql-connection.ts';

const options = { timeoutMs: scaledDeadline(30_000) };
const waitingMax = 1000;

export interface LimitsManagerOptions {
  /** The limits of the accounts as they were last read. */
  readonly limits: () => readonly AttributeRow[];
  /** The user of a session that may have ended; null if it is not known. */
  readonly recentUserOf: (connectionId: number) => string | null;
  readonly administrator: string | undefined;
  readonly connect: () => SqlConnection;
  readonly logger: Logger;
}

interface PossibleLimitsChange extends Omit<ReceivedTransaction, 'firstPayload'> {
  /** The users with limits that the statement may name. */
  readonly users: readonly string[];
}

/**
 * MySQL lets any account change its own attributes together with its password, and so its limits.
 * The proxy refuses that, but cannot see dynamic SQL. The primary therefore finds such a statement
 * in its binlog, ends the session, and restores the limits.
 */
export class LimitsManager {
  readonly #options: LimitsManagerOptions;
  readonly #waiting: PossibleLimitsChange[] = [];
  /** The limits from before the first change that is being examined; null while there is none. */
  #before: readonly AttributeRow[] | null = null;

  constructor(managerOptions: LimitsManagerOptions) {
    this.#options = managerOptions;
  }

  /** Takes each transaction of the primary before it commits. */
  receive({ firstPayload, gtid, connectionId }: ReceivedTransaction): void {
    const limits = this.#before ?? this.#options.limits();
    if (limits.length === 0 || this.#waiting.length === waitingMax) return;
    const statement = readStatement({ kind: EntryKind.data, payload: firstPayload });
    // This text is the server's own, because it logs no password.
    const { text = '', isCut = false } = statement ?? {};
    if (!/^ALTER USER .*? (?:IDENTIFIED|DISCARD) /s.test(text)) return;
    if (!isCut && !text.includes(' ATTRIBUTE ')) return;
    const users = limits
      .map(({ user }) => user)
      .filter((user) => text.includes(`'${user}'@`) || /[^\w.-]/.test(user));
    if (users.length === 0) return;
    this.#waiting.push({ gtid, connectionId, users });
    if (this.#before === null) void this.#examineAll(limits);
  }

  async #examineAll(before: readonly AttributeRow[]): Promise<void> {
    const connection = this.#options.connect();
    this.#before = before;
    for (let change = this.#waiting.shift(); change; change = this.#waiting.shift()) {
      await this.#examine(connection, change, before).catch((thrown: unknown) =>
        this.#options.logger.warn('accounts-not-read', { reason: messageOf(thrown) }),
      );
    }
    this.#before = null;
    connection.close();
  }

  async #examine(
    connection: SqlConnection,
    { connectionId, gtid, users }: PossibleLimitsChange,
    before: readonly AttributeRow[],
  ): Promise<void> {
    const { administrator, logger, recentUserOf } = this.#options;
    const run = (sql: string): ReturnType<SqlConnection['query']> => connection.query(sql, options);
    const [thread] = await run(`SELECT PROCESSLIST_USER AS user FROM performance_schema.threads
      WHERE PROCESSLIST_ID = ${connectionId} AND CONNECTION_TYPE IS NOT NULL`);
    const author = recentUserOf(connectionId) ?? thread?.['user'] ?? null;
    // Only an administrator can change another account.
    const isOther = author !== null && !users.some((user) => user === author);
    if (isOther || author === administrator) return;
    await run(`DO WAIT_FOR_EXECUTED_GTID_SET('${formatGtid(gtid)}')`);
    for (const { user, host, settings } of await readAccounts(connection, users, options)) {
      const former = before.find((one) => one.user === user && one.host === host)?.json ?? null;
      if (!users.includes(user) || settings === former) continue;
      await run(`KILL ${connectionId}`).catch(() => undefined);
      const account = `${quote(user)}@${quote(host)}`;
      for (const value of [null, former])
        await run(`ALTER USER ${account} ATTRIBUTE ${quote(`{"binraft": ${value}}`)}`);
      logger.warn('account-settings-restored', { account });
    }
  }
}
