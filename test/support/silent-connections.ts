import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

/** Nothing, half an HTTP request, half a TLS handshake, and half a MySQL packet. */
const openings: readonly string[] = [
  '',
  'GET /status HTTP/1.1\r\nHost: ',
  '\x16\x03\x01\x20\x00\x01\x00\x1f\x00',
  '\x00\x10\x00\x01',
];

/** Loopback connections that never log in. Those that have sent an opening keep sending slowly. */
export class SilentConnections implements Disposable {
  readonly #open = new Set<Socket>();

  get count(): number {
    return this.#open.size;
  }

  /** Only the last few send an opening, because a port may close those at once. */
  async open(port: number, count: number): Promise<void> {
    for (let left = count - 1; left >= 0; left -= 1) {
      const socket = connect({ host: '127.0.0.1', port });
      this.#open.add(socket);
      socket.on('error', () => undefined).once('close', () => this.#open.delete(socket));
      await once(socket.resume(), 'connect');
      const opening = openings[left];
      if (opening) trickle(socket, opening);
    }
  }

  [Symbol.dispose](): void {
    for (const socket of this.#open) socket.destroy();
  }
}

function trickle(socket: Socket, opening: string): void {
  socket.write(opening, 'latin1');
  const timer = setInterval(() => socket.write('a'), 500);
  socket.once('close', () => clearInterval(timer));
}
