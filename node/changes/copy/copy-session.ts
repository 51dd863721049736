import { connect, type Socket } from 'node:net';
import type { Connection, QueryError } from 'mysql2';
import { after, type Clock } from '../../../base/clock.ts';
import { scaledDeadline } from '../../../base/deadline.ts';
import { codeOf, messageOf } from '../../../base/errors.ts';
import { lookupHost } from '../../../base/host-resolver.ts';
import { silentHosts } from '../../../base/silent-hosts.ts';
import { trustAnchors } from '../../../base/trust-anchors.ts';
import {
  accessRefusals,
  lockConflicts,
  missingTableErrors,
  temporaryRefusals,
} from '../../../mysql-bridge/formats/protocol/error-classes.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { createStreamingConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { ownSessionSettings } from '../../../mysql-bridge/server/connection/session-settings.ts';
import type { InternalAccount } from '../../../mysql-bridge/server/mysql-server.ts';
import { ChangesError } from '../errors.ts';
import type { NodeEndpoint } from '../node-turns.ts';

/** The values of a row as the server sent them. */
export type RawRow = readonly (Buffer | null)[];

const connectTimeoutMs = scaledDeadline(15_000);
/** A server that has sent nothing for this long counts as lost. */
const silenceMsMax = 120_000;
/** A consumer may stop reading for this long. Meanwhile the server keeps old versions of rows. */
const stallSecondsMax = 600;
/** Invisible primary keys are in the binlog, so the copy must list them too. */
const settings = `${ownSessionSettings}, SESSION net_write_timeout = ${stallSecondsMax}
  /*!80030 , SESSION show_gipk_in_create_table_and_information_schema = ON */`;
/**
 * These errors are transient: the primary is busy or has changed, or a table was just dropped,
 * rebuilt or locked.
 */
const transientErrors: readonly number[] = [
  ...temporaryRefusals,
  ...missingTableErrors,
  ...lockConflicts,
  ErrorNumber.optionPreventsStatement,
  ErrorNumber.queryInterrupted,
  ErrorNumber.tableDefChanged,
];
const accessErrors: readonly number[] = [...accessRefusals, ErrorNumber.notSupportedYet];

/** A session that returns raw bytes. Its methods reject with a ChangesError. */
export class CopySession implements Disposable {
  readonly #connection: Connection;
  readonly #socket: Socket;
  readonly #clock: Clock;
  #wake: () => void = () => undefined;
  #error: ChangesError | null = null;

  private constructor({ host, port, tls }: NodeEndpoint, account: InternalAccount, clock: Clock) {
    this.#clock = clock;
    // The driver compares a certificate with `_host`, which Node does not set for an IP address.
    const socket = connect({ host, port, lookup: lookupHost, noDelay: true });
    this.#socket = Object.assign(socket, { _host: host });
    this.#socket.once('connect', () => silentHosts.watch(this.#socket));
    this.#connection = createStreamingConnection({
      stream: this.#socket,
      host,
      user: account.user,
      password: account.password,
      connectTimeout: connectTimeoutMs,
      multipleStatements: true,
      rowsAsArray: true,
      typeCast: false,
      ...(tls && { ssl: sslOf(tls) }),
    });
    this.#connection.on('error', (error) => this.end(errorOf(error)));
  }

  /** The session ends when `deadline` aborts. */
  static async open(
    endpoint: NodeEndpoint,
    account: InternalAccount,
    clock: Clock,
    deadline?: AbortSignal,
  ): Promise<CopySession> {
    const session = new CopySession(endpoint, account, clock);
    deadline?.addEventListener('abort', () => session.end(lost('the server is too slow')));
    await session.query(settings);
    return session;
  }

  /** The rows of all statements, in order, as text. A failure ends the session. */
  async query(sql: string): Promise<readonly (readonly string[])[]> {
    const rows: string[][] = [];
    for await (const part of this.rows(sql))
      for (const row of part) rows.push(row.map((value) => value?.toString() ?? ''));
    return rows;
  }

  /** The rows as they arrive. The server waits while the caller is busy. */
  async *rows(sql: string): AsyncGenerator<readonly RawRow[], void> {
    let rows: RawRow[] = [];
    let isOver = false;
    if (this.#error !== null) throw this.#error;
    this.#connection
      .query(sql)
      .on('result', (row: unknown) => {
        if (Array.isArray(row)) rows.push(row);
        this.#wake();
      })
      .on('error', (error) => this.end(errorOf(error)))
      .on('end', () => {
        isOver = true;
        this.#wake();
      });
    while (!isOver || rows.length > 0) {
      if (rows.length === 0 && this.#error === null) await this.#waitForServer();
      if (this.#error !== null) throw this.#error;
      const arrived = rows;
      rows = [];
      this.#connection.pause();
      yield arrived;
      this.#connection.resume();
    }
    if (this.#error !== null) throw this.#error;
  }

  async #waitForServer(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const stop = after(this.#clock, silenceMsMax, () => this.end(lost('the server is silent')));
    await promise;
    stop();
  }

  /** Closes the connection, which releases its locks. The running query rejects with `error`. */
  end(error: ChangesError): void {
    if (this.#error !== null) return;
    this.#error = error;
    this.#connection.destroy();
    // The driver only stops writing, which a server that is sending rows would not notice.
    this.#socket.destroy();
    this.#wake();
  }

  [Symbol.dispose](): void {
    this.end(lost('the session was closed'));
  }
}

function sslOf({ ca }: NonNullable<NodeEndpoint['tls']>): object {
  return ca === undefined
    ? { rejectUnauthorized: false }
    : { ca: trustAnchors(String(ca), 'servers'), rejectUnauthorized: true, verifyIdentity: true };
}

function lost(reason: string): ChangesError {
  return new ChangesError('CHANGES_UNAVAILABLE', reason);
}

function errorOf(error: QueryError): ChangesError {
  const { errno = 0, sqlState = '' } = error;
  const reason = messageOf(error) || (codeOf(error) ?? 'the connection failed');
  if (accessErrors.includes(errno)) {
    const message = `the initial copy needs the account administrator, which may read all tables: ${reason}`;
    return new ChangesError('CHANGES_ACCESS_DENIED', message, error);
  }
  const isPassing = sqlState === '' || sqlState.startsWith('08') || transientErrors.includes(errno);
  if (isPassing || reason.includes('PROXY_')) return lost(reason);
  return new ChangesError('CHANGES_COPY_FAILED', `the initial copy failed: ${reason}`, error);
}
