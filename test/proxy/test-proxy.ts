import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { dialOptions } from '../../base/node-tls.ts';
import { writeProxyHeader } from '../../proxy/core/login/proxy-header.ts';
import { createProxy, defaultProxyLimits, type ProxyOptions } from '../../proxy/index.ts';
import type { NodeProxy } from '../../proxy/node-proxy.ts';
import type { PortName } from '../../proxy/options.ts';
import { testCredentials } from '../support/node-credentials.ts';
import { answer, query } from './core/wire.ts';
import { FakeLeader, neverMs } from './fake-leader.ts';
import type { FakeServer } from './fake-server.ts';
import { RawStream } from './raw-stream.ts';

const nodeCredentials = await testCredentials('n1');

/** A proxy with real workers and sockets, under a leader that the test controls. */
export class TestProxy {
  readonly leader = new FakeLeader();
  readonly proxy: NodeProxy;
  readonly #sockets: Socket[] = [];

  constructor(options: Partial<ProxyOptions> = {}, limits: Partial<ProxyOptions['limits']> = {}) {
    const anyPort = { host: '127.0.0.1', port: 0 };
    this.proxy = createProxy({
      addresses: {
        readWrite: anyPort,
        readOnly: anyPort,
        forwardReadWrite: anyPort,
        forwardReadOnly: anyPort,
      },
      nodeCredentials,
      host: this.leader,
      killConnections: () => Promise.resolve(),
      readAccounts: () => Promise.resolve([]),
      readMode: 'read-index',
      workers: 1,
      reservedUsers: [],
      clock: new SystemClock(),
      logger: silentLogger,
      ...options,
      // A deadline expires only where a test says so.
      limits: { ...defaultProxyLimits, loginTimeoutMs: 60_000, failoverWaitMs: 60_000, ...limits },
    });
  }

  static async open(
    options: Partial<ProxyOptions> = {},
    limits: Partial<ProxyOptions['limits']> = {},
  ): Promise<TestProxy> {
    const opened = new TestProxy(options, limits);
    await opened.proxy.open();
    opened.proxy.renewPermissions(neverMs);
    return opened;
  }

  serve(server: FakeServer): void {
    const target = { kind: 'local', port: server.port } as const;
    this.proxy.setView({ readWrite: target, readOnly: target });
    this.proxy.openGate(1);
  }

  /** Connects to the forwarding port as another node does for a consumer of its binlog port. */
  async asNode(): Promise<RawStream> {
    const port = this.proxy.ports.forwardReadWrite;
    const tls = dialOptions(await testCredentials('n2'), 'n1');
    const socket = connectTls({ host: '127.0.0.1', port, ...tls });
    this.#sockets.push(socket);
    socket.write(writeProxyHeader({ address: '127.0.0.1', port: 1 }));
    return new RawStream(socket);
  }

  client(port: PortName = 'readWrite'): RawStream {
    const socket = connect({ host: '127.0.0.1', port: this.proxy.ports[port], noDelay: true });
    this.#sockets.push(socket);
    return new RawStream(socket);
  }

  async login(port: PortName = 'readWrite'): Promise<RawStream> {
    const client = this.client(port);
    expect((await client.packet())?.[0]).toBe(10);
    client.socket.write(answer());
    expect((await client.packet())?.[0]).toBe(0);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await this.proxy.close();
  }
}

export async function ask(client: RawStream, sql: string): Promise<Uint8Array | null> {
  client.socket.write(query(sql));
  return await client.packet();
}
