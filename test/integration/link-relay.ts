import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import type { Connection } from 'mysql2/promise';
import { makeNodeCredentials } from '../../node/identity/node-credentials.ts';
import type { ProxyOptions } from '../../proxy/options.ts';
import { nodeId } from '../../raft/core/types.ts';
import { lowPort } from '../support/low-port.ts';
import type { TestMySql } from '../support/mysql-server.ts';
import { serve, startProxy, type TestProxy } from './proxy-support.ts';

const host = '127.0.0.1';

/** The proxies of a leader and a follower, whose forwarded sessions pass a relay. */
export class LinkRelay implements AsyncDisposable {
  readonly leading: TestProxy;
  readonly following: TestProxy;
  /** The two sockets of each connection that was ever made. */
  readonly links: (readonly [Socket, Socket])[] = [];
  /** The link of the latest session of `connect`. */
  latest: readonly Socket[] = [];
  readonly #stack = new AsyncDisposableStack();

  static async start(server: TestMySql, options: Partial<ProxyOptions>): Promise<LinkRelay> {
    const root = await server.connect();
    const startNode = async (id: string): Promise<TestProxy> => {
      const identity = { secret: 'secret', clusterId: '12345678', node: nodeId(id) };
      return await startProxy({
        ...server.logins,
        nodeCredentials: await makeNodeCredentials(identity),
        killConnections: async ([connectionId]) => void (await root.query(`KILL ${connectionId}`)),
        ...options,
      });
    };
    const relay = new LinkRelay(await startNode('n1'), await startNode('n2'));
    serve(relay.leading, server);
    const { forwardReadWrite, forwardReadOnly } = relay.leading.proxy.ports;
    const leader = { kind: 'remote', nodeId: nodeId('n1'), host } as const;
    relay.following.proxy.setView({
      readWrite: { ...leader, port: await relay.#listen(forwardReadWrite) },
      readOnly: { ...leader, port: await relay.#listen(forwardReadOnly) },
    });
    return relay;
  }

  private constructor(leading: TestProxy, following: TestProxy) {
    this.leading = this.#stack.use(leading);
    this.following = this.#stack.use(following);
  }

  /** Logs in at the follower. Its link, new or not, is the one that has carried the most since. */
  async connect(): Promise<Connection> {
    const before = this.links.map(([near]) => near.bytesRead);
    const session = await this.following.connect();
    const carried = this.links.map(([near], at) => near.bytesRead - (before[at] ?? 0));
    this.latest = this.links[carried.indexOf(Math.max(...carried))] ?? [];
    return session;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  async #listen(target: number): Promise<number> {
    const options = { allowHalfOpen: true, noDelay: true };
    const listener = createServer(options, (near) => {
      const far = connect({ ...options, host, port: target });
      this.links.push([near, far]);
      for (const socket of [near, far])
        this.#stack.adopt(socket, (one) => void one.destroy()).on('error', () => undefined);
      near.pipe(far).pipe(near);
    });
    this.#stack.defer(() => void listener.close());
    const port = await lowPort();
    await once(listener.listen(port, host), 'listening');
    return port;
  }
}
