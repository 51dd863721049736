import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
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
  /** The two sockets of the latest connection. */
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
    const port = await relay.#listen();
    const readWrite = { kind: 'remote', nodeId: nodeId('n1'), host, port } as const;
    relay.following.proxy.setView({ readWrite, readOnly: null });
    return relay;
  }

  private constructor(leading: TestProxy, following: TestProxy) {
    this.leading = this.#stack.use(leading);
    this.following = this.#stack.use(following);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  async #listen(): Promise<number> {
    const options = { allowHalfOpen: true, noDelay: true };
    const listener = createServer(options, (near) => {
      const far = connect({ ...options, host, port: this.leading.proxy.ports.forwardReadWrite });
      this.latest = [near, far];
      for (const socket of this.latest)
        this.#stack.adopt(socket, (one) => void one.destroy()).on('error', () => undefined);
      near.pipe(far).pipe(near);
    });
    this.#stack.defer(() => void listener.close());
    const port = await lowPort();
    await once(listener.listen(port, host), 'listening');
    return port;
  }
}
