import { type Connection, type ConnectionOptions, escape as quote } from 'mysql2/promise';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { SilentHosts } from '../../base/silent-hosts.ts';
import {
  driverTlsOptions,
  isAtLeast,
  protectionText,
  type SslServer,
} from '../../mysql-bridge/server/client/ssl-mode.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { versionNumber } from '../../mysql-bridge/server/mysql-version.ts';
import { socketOf } from '../client/driver-socket.ts';
import type { OldAccount } from './core/accounts.ts';
import type { SourcePosition } from './core/source-position.ts';
import { ImportError } from './errors.ts';
import { readAccounts } from './read-accounts.ts';

/** The address of the source server, and the account that reads it. */
export interface OldServerAddress extends SslServer {
  readonly user: string;
  /** A host, or the path of a socket on this machine. */
  readonly host: string;
  readonly port: number;
  readonly password: string;
}

export interface OldServerSizes {
  /** The server's estimate. */
  readonly rows: number;
  readonly indexBytes: number;
  /** The bytes of each table without its indexes, by labels such as `table shop.orders`. */
  readonly tables: ReadonlyMap<string, number>;
}

const connectTimeoutMs = scaledDeadline(20_000);
/** No other server can take the source's place, and its snapshot ends with the connection. */
const silentSources = new SilentHosts(scaledDeadline(120_000));
const systemSchemas = "'mysql', 'sys', 'information_schema', 'performance_schema', 'ndbinfo'";

/** `user@host`, `user@host:port`, `user@[::1]:port` or `user@/path/of/socket`; null: a file. */
export function parseSource(text: string): Omit<OldServerAddress, 'password'> | null {
  const [, user = '', socket] = /^([^@/]+)@(\/.+)$/.exec(text) ?? [];
  if (socket !== undefined) return { user, host: socket, port: 0 };
  const [, name, inBrackets, plain, port = '3306'] =
    /^([^@/]+)@(?:\[([^\]]+)\]|([^:@/]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = inBrackets ?? plain;
  return name === undefined || host === undefined ? null : { user: name, host, port: Number(port) };
}

/** A running MySQL or MariaDB that data comes from. Only a cutover writes to it. */
export class OldServer implements Disposable {
  readonly address: OldServerAddress;
  readonly version: string;
  readonly #connection: Connection;

  private constructor(address: OldServerAddress, version: string, connection: Connection) {
    this.address = address;
    this.version = version;
    this.#connection = connection;
  }

  /** Rejects with IMPORT_SOURCE_FAILED. */
  static async open(address: OldServerAddress): Promise<OldServer> {
    const connection = await connectToSource(address);
    const [row] = await new OldServer(address, '', connection).query('SELECT VERSION() AS version');
    const server = new OldServer(address, String(row?.['version']), connection);
    // The connection is idle during a copy.
    await server.query('SET wait_timeout = 31536000');
    return server;
  }

  get name(): string {
    return nameOf(this.address);
  }

  get isMariaDb(): boolean {
    return /mariadb/i.test(this.version);
  }

  async query(sql: string): Promise<readonly Row[]> {
    try {
      const [rows] = await this.#connection.query(sql);
      return Array.isArray(rows) ? (rows as Row[]) : [];
    } catch (cause) {
      const message = `${this.name} refused a query: ${messageOf(cause)}`;
      throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
    }
  }

  /** Whether this connection uses TLS. */
  async hasTls(): Promise<boolean> {
    if (this.address.host.startsWith('/')) return false;
    if (isAtLeast(this.address.ssl?.mode, 'REQUIRED')) return true;
    const [cipher] = await this.query("SHOW SESSION STATUS LIKE 'Ssl_cipher'");
    return Boolean(cipher?.['Value']);
  }

  /** Says how this connection is protected. */
  async protection(): Promise<string> {
    const { host, ssl } = this.address;
    if (host.startsWith('/')) return 'local, through a Unix socket';
    const text = (await this.hasTls()) ? protectionText(ssl?.mode) : 'not encrypted';
    return `${text} (--ssl-mode=${ssl?.mode ?? 'PREFERRED'})`;
  }

  async variables(): Promise<ReadonlyMap<string, string>> {
    const rows = await this.query('SHOW GLOBAL VARIABLES');
    return new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'])]));
  }

  async schemas(): Promise<readonly string[]> {
    const rows = await this.query(
      `SELECT schema_name AS name FROM information_schema.schemata WHERE schema_name NOT IN (${systemSchemas})`,
    );
    return rows.map(({ name }) => String(name));
  }

  async sizes(schemas: readonly string[]): Promise<OldServerSizes> {
    const list = schemas.map((name) => quote(name)).join(', ') || "''";
    const tables = await this.query(
      `SELECT CONCAT('table ', table_schema, '.', table_name) AS name, table_rows AS row_count, data_length AS bytes,
         index_length AS index_bytes
       FROM information_schema.tables WHERE table_type = 'BASE TABLE' AND table_schema IN (${list})`,
    );
    return {
      rows: tables.reduce((sum, row) => sum + Number(row['row_count']), 0),
      indexBytes: tables.reduce((sum, row) => sum + Number(row['index_bytes']), 0),
      tables: new Map(tables.map(({ name, bytes }) => [String(name), Number(bytes)])),
    };
  }

  /** The server's clock, for `writtenTables`. */
  async now(): Promise<string> {
    const [row] = await this.query('SELECT NOW() AS moment');
    return String(row?.['moment']);
  }

  /** The labels of the tables that were created or written to since this time. */
  async writtenTables(schemas: readonly string[], since: string): Promise<readonly string[]> {
    // MySQL 8 would otherwise report cached times.
    await this.query('SET information_schema_stats_expiry = 0').catch(() => undefined);
    const rows = await this.query(
      `SELECT CONCAT('table ', table_schema, '.', table_name) AS name FROM information_schema.tables
       WHERE table_type <> 'VIEW' AND table_schema IN (${quote(['', ...schemas])})
         AND (update_time >= ${quote(since)} OR create_time >= ${quote(since)})`,
    );
    return rows.map(({ name }) => String(name));
  }

  /** The current end of the binlog. */
  async binlogPlace(): Promise<SourcePosition> {
    const [row] = await this.query(this.binlogStatusSql);
    if (row === undefined) {
      throw new ImportError('IMPORT_SOURCE_FAILED', `${this.name} writes no binlog to follow`);
    }
    return { file: String(row['File']), position: Number(row['Position']) };
  }

  get binlogStatusSql(): string {
    return versionNumber(this.version) < 80_200 ? 'SHOW MASTER STATUS' : 'SHOW BINARY LOG STATUS';
  }

  /** All accounts and roles, with passwords as the server keeps them. */
  async accounts(): Promise<readonly OldAccount[]> {
    return await readAccounts((sql) => this.query(sql), { isMariaDb: this.isMariaDb });
  }

  [Symbol.dispose](): void {
    this.#connection.destroy();
  }
}

type Row = Readonly<Record<string, unknown>>;

/** Opens a plain connection. Rejects with IMPORT_SOURCE_FAILED. */
export async function connectToSource(address: OldServerAddress): Promise<Connection> {
  const { user, password, host, port } = address;
  const endpoint = host.startsWith('/') ? { socketPath: host } : { host, port };
  const account = { user, password, connectTimeout: connectTimeoutMs, dateStrings: true };
  try {
    const connection = await connect({ ...account, ...endpoint }, address);
    connection.on('error', () => undefined);
    silentSources.watch(socketOf(connection));
    return connection;
  } catch (cause) {
    const message = `cannot connect to ${nameOf(address)}: ${messageOf(cause)}`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message, cause);
  }
}

/** Only the mode `PREFERRED` goes on without TLS if the server offers none. */
async function connect(options: ConnectionOptions, server: SslServer): Promise<Connection> {
  const mode = server.ssl?.mode;
  if (options.socketPath !== undefined || mode === 'DISABLED')
    return await createConnection(options);
  try {
    return await createConnection({ ...options, ...driverTlsOptions(server) });
  } catch (thrown) {
    const hasNone = /does not support secure connection/i.test(messageOf(thrown));
    if (!hasNone || isAtLeast(mode, 'REQUIRED')) throw thrown;
    return await createConnection(options);
  }
}

export function nameOf({ user, host, port }: OldServerAddress): string {
  return `${user}@${host.startsWith('/') ? host : addressText(host, port)}`;
}
