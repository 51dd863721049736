import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** Nodes that know each other by this address, and listen on 127.0.0.1, talk through the tap. */
export const tappedHost = '127.0.0.2';

/** The start of a TLS record with a handshake message. */
const tlsHandshake = Buffer.from([0x16, 0x03]);
/** All that `forwarding-watch.ts` sends, to find out whether a port can be reached. */
const probe = Buffer.of(0);

/** Relays the connections to some ports, and looks at the first bytes from each of their ends. */
export class LinkTap implements Disposable {
  /** The ports to which a connection has begun with TLS. */
  readonly secured: Set<string> = new Set();
  /** The port and the first bytes of each connection that has begun otherwise. */
  readonly plain: Set<string> = new Set();
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  async add(name: string, port: number): Promise<void> {
    const server = createServer({ noDelay: true, allowHalfOpen: true }, (caller) => {
      const callee = connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true });
      this.#relay(name, caller, callee);
      this.#relay(name, callee, caller);
    });
    this.#servers.push(server);
    await once(server.listen(port, tappedHost), 'listening');
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #relay(name: string, from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.once('close', () => this.#sockets.delete(from));
    from.on('error', () => to.destroy());
    const judge = (bytes: Buffer): void => {
      if (bytes.subarray(0, tlsHandshake.length).equals(tlsHandshake)) this.secured.add(name);
      else this.plain.add(`${name}: ${JSON.stringify(bytes.toString('latin1', 0, 80))}`);
    };
    from.once('data', (bytes: Buffer) => {
      if (bytes.equals(probe))
        from.once('data', (more: Buffer) => judge(Buffer.concat([bytes, more])));
      else judge(bytes);
    });
    from.pipe(to);
  }
}
