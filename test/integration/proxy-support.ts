import { connect } from 'node:net';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { concatBytes } from '../../base/bytes.ts';
import { SystemClock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { silentLogger } from '../../base/logger.ts';
import { Capability } from '../../mysql-bridge/formats/protocol/constants.ts';
import { writeHandshakeResponse } from '../../mysql-bridge/formats/protocol/handshake.ts';
import { encodePacket } from '../../mysql-bridge/formats/protocol/packet-writer.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import {
  createProxy,
  defaultProxyLimits,
  type NodeProxy,
  type ProxyOptions,
} from '../../proxy/index.ts';
import { FakeLeader, neverMs } from '../proxy/fake-leader.ts';
import { RawStream } from '../proxy/raw-stream.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { testCredentials } from '../support/node-credentials.ts';
import { startPrimary } from './source-support.ts';

// A proxy with real workers in front of a real server, and a leader that confirms when the test
// says so.

export interface TestProxy extends AsyncDisposable {
  readonly proxy: NodeProxy;
  readonly leader: FakeLeader;
  /** Closed with the proxy. Errors of idle connections surface at their next statement. */
  connect(options?: Partial<ConnectionOptions>): Promise<Connection>;
}

export async function startProxy(options: Partial<ProxyOptions> = {}): Promise<TestProxy> {
  const leader = new FakeLeader();
  const anyPort = { host: '127.0.0.1', port: 0 };
  const proxy = createProxy({
    addresses: {
      readWrite: anyPort,
      readOnly: anyPort,
      forwardReadWrite: anyPort,
      forwardReadOnly: anyPort,
    },
    nodeCredentials: options.nodeCredentials ?? (await testCredentials('n1')),
    host: leader,
    killConnections: () => Promise.resolve(),
    readAccounts: () => Promise.resolve([]),
    readMode: 'read-index',
    workers: 2,
    reservedUsers: ['binraft'],
    clock: new SystemClock(),
    logger: silentLogger,
    ...options,
    limits: { ...defaultProxyLimits, ...options.limits },
  });
  await proxy.open();
  proxy.renewPermissions(neverMs);
  const connections: Connection[] = [];
  return {
    proxy,
    leader,
    async connect(connectionOptions = {}) {
      const connection = await createConnection({
        host: '127.0.0.1',
        port: proxy.ports.readWrite,
        user: 'app',
        password: 'secret',
        multipleStatements: true,
        ...connectionOptions,
      });
      connection.on('error', () => undefined);
      connections.push(connection);
      return connection;
    },
    async [Symbol.asyncDispose]() {
      for (const connection of connections) connection.destroy();
      await proxy.close();
    },
  };
}

/** A server with the accounts that the tests log in with, and the database `app`. */
export async function startAppServer(
  serverId: number,
  extraOptions: Readonly<Record<string, string>> = {},
): Promise<TestMySql> {
  // Without the plugin, MySQL 8.4 refuses an unknown account with error 1045 or 1524, at random.
  const server = await startPrimary(serverId, {
    loose_mysql_native_password: 'ON',
    ...extraOptions,
  });
  const connection = await server.connect();
  await connection.query(
    `CREATE USER app IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO app;
     CREATE USER other IDENTIFIED BY 'second'; GRANT SELECT ON app.* TO other;
     CREATE USER raw IDENTIFIED BY ''; GRANT ALL ON *.* TO raw;
     CREATE DATABASE app`,
  );
  return server;
}

/** The proxy serves both ports from this server, as its primary. */
export function serve({ proxy }: TestProxy, server: TestMySql): void {
  const target = { kind: 'local', port: server.server.port } as const;
  proxy.setView({ readWrite: target, readOnly: target });
  proxy.openGate(1);
}

export async function scalarOf(connection: Connection, sql: string): Promise<unknown> {
  const [rows] = await connection.query({ sql, rowsAsArray: true });
  return Array.isArray(rows) && Array.isArray(rows[0]) ? rows[0][0] : undefined;
}

/** The account that a log-in leads to, or why it was refused. */
export async function accountBy(logIn: () => Promise<Connection>): Promise<string> {
  let connection: Connection | null = null;
  try {
    connection = await logIn();
    connection.on('error', () => undefined);
    return String(await scalarOf(connection, 'SELECT CURRENT_USER()'));
  } catch (thrown) {
    return messageOf(thrown);
  } finally {
    connection?.destroy();
  }
}

const rawCapabilities =
  Capability.protocol41 |
  Capability.secureConnection |
  Capability.pluginAuth |
  Capability.transactions |
  Capability.multiStatements |
  Capability.multiResults |
  Capability.psMultiResults |
  Capability.localFiles;

interface RawLogin {
  readonly deprecatesEof: boolean;
  readonly user?: string;
}

/**
 * Logs in as `raw`, pipelines all commands and a quit, and returns everything that the server sent
 * after the login. The server handles them in order, so responses need not be parsed.
 */
export async function rawDialogue(
  port: number,
  commands: readonly Uint8Array[],
  options: RawLogin,
): Promise<Uint8Array> {
  const stream = await rawLogin(port, options);
  stream.socket.write(concatBytes([...commands, encodePacket(new Uint8Array([1]), 0)]));
  return await stream.rest();
}

/** The account must have an empty password. */
export async function rawLogin(port: number, options: RawLogin): Promise<RawStream> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const stream = new RawStream(socket);
  await stream.packet();
  const capabilities = rawCapabilities | (options.deprecatesEof ? Capability.deprecateEof : 0);
  const answer = writeHandshakeResponse({
    capabilities,
    packetBytesMax: 1 << 24,
    characterSet: 45,
    user: options.user ?? 'raw',
    authResponse: new Uint8Array(0),
    database: null,
    authPlugin: 'caching_sha2_password',
    attributes: [],
  });
  socket.write(encodePacket(answer, 1));
  await stream.packet();
  return stream;
}
