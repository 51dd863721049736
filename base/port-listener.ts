import { once } from 'node:events';
import { type AddressInfo, isIP, type ListenOptions, type Server } from 'node:net';

export interface ListenAddress {
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** The port is open on 127.0.0.1 too. */
  readonly loopback?: boolean;
}

const loopbackHost = '127.0.0.1';

/** A name is left alone, because it may resolve to loopback itself. */
export function listenHostsOf({ host, loopback }: ListenAddress): readonly string[] {
  const isCovered = isIP(host) === 0 || [loopbackHost, '0.0.0.0', '::'].includes(host);
  return loopback === true && !isCovered ? [host, loopbackHost] : [host];
}

/** One port, with a server for each of its addresses. */
export class PortListener {
  readonly #createServer: () => Server;
  readonly #servers: Server[] = [];
  readonly #closing = new AbortController();

  constructor(createServer: () => Server) {
    this.#createServer = createServer;
  }

  /** Listens on all addresses or on none, and returns the port. Rejects with the system's error. */
  async open(address: ListenAddress, options: ListenOptions = {}): Promise<number> {
    const { signal } = this.#closing;
    let { port } = address;
    try {
      for (const host of listenHostsOf(address)) {
        const server = this.#createServer();
        this.#servers.push(server);
        await once(server.listen({ ...options, host, port }), 'listening', { signal });
        // A connection that cannot be accepted, as when file descriptors run out, ends no process.
        server.on('error', () => undefined);
        port = (server.address() as AddressInfo).port;
      }
    } catch (thrown) {
      for (const server of this.#servers.splice(0)) server.close();
      if (!signal.aborted) throw thrown;
    }
    return port;
  }

  /** Stops listening for good, and resolves when the open connections have ended. */
  async close(): Promise<void> {
    this.#closing.abort();
    const servers = this.#servers.splice(0);
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}
