import { createServer as createHttpServer, type RequestListener, type Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { createServer, type Socket } from 'node:net';
import { closeIfInReserve } from '../../base/descriptors.ts';
import type { PendingLogins } from '../../base/pending-logins.ts';
import { type ListenAddress, PortListener } from '../../base/port-listener.ts';
import { silentHosts } from '../../base/silent-hosts.ts';
import { beginsTls } from '../../base/tls-acceptor.ts';
import { type AdminTls, nodesServerName } from './admin-tls.ts';

/** One port for HTTP with and without TLS: the first byte of a connection tells which it is. */
export class AdminListener {
  readonly #listener: PortListener;
  readonly #plain: Server;
  readonly #secure: ReturnType<typeof createHttpsServer>;
  readonly #tls: AdminTls;
  /** The certificate that the HTTPS server presents to clients. */
  #shown: AdminTls['identity'];
  readonly #sockets = new Set<Socket>();

  constructor(handler: RequestListener, tls: AdminTls, pending: PendingLogins) {
    const watched: RequestListener = (request, response) => {
      silentHosts.watch(request.socket, response);
      handler(request, response);
    };
    this.#plain = createHttpServer(watched);
    this.#tls = tls;
    this.#shown = tls.identity;
    this.#secure = createHttpsServer(httpsOptions(tls), watched);
    this.#listener = new PortListener(() =>
      createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
        if (closeIfInReserve(socket, 'node')) return;
        pending.add(socket);
        this.#connected(socket);
      }),
    );
  }

  async open(at: ListenAddress): Promise<void> {
    await this.#listener.open(at);
  }

  /** Stops listening and cuts every connection. */
  async close(): Promise<void> {
    const closed = this.#listener.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #connected(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const hangUp = (): void => void socket.destroy();
    socket.on('error', hangUp);
    socket.once('end', hangUp);
    socket.once('data', (bytes: Buffer) => {
      socket.off('end', hangUp);
      socket.pause();
      socket.unshift(bytes);
      (beginsTls(bytes) ? this.#current() : this.#plain).emit('connection', socket);
      process.nextTick(() => socket.resume());
    });
  }

  /** Returns the HTTPS server, updated with the current certificate. */
  #current(): Server {
    if (this.#tls.identity !== this.#shown) {
      this.#shown = this.#tls.identity;
      this.#secure.setSecureContext(httpsOptions(this.#tls));
    }
    return this.#secure;
  }
}

/** Clients and nodes get different certificates. Only nodes present one of their own. */
function httpsOptions(tls: AdminTls): Parameters<typeof createHttpsServer>[0] {
  const { SNICallback: forNodes, ...options } = tls.acceptOptions;
  return {
    ...options,
    ...(tls.identity !== null && { cert: tls.identity.certificate, key: tls.identity.key }),
    ca: [...tls.authorities],
    minVersion: 'TLSv1.2',
    rejectUnauthorized: false,
    SNICallback: (name, found) => {
      if (name === nodesServerName) forNodes?.(name, found);
      else found(null);
    },
  };
}
