import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { beginsTls, TlsAcceptor } from '../../base/tls-acceptor.ts';
import type { Channel, LinkSecurity } from './link-security.ts';

export interface CallerCheckOptions {
  readonly security: LinkSecurity;
  readonly logger: Logger;
}

type Admit = (socket: Socket, channel: Channel) => void;

/**
 * Authenticates incoming Raft connections. TLS and plaintext share one port, and the first byte
 * distinguishes them. A TLS client must have a certificate of this cluster.
 */
export class CallerCheck {
  readonly #options: CallerCheckOptions;
  readonly #acceptor: TlsAcceptor;

  constructor(options: CallerCheckOptions) {
    const { security, logger } = options;
    this.#options = options;
    this.#acceptor = new TlsAcceptor(security.acceptOptions, (error, socket) => {
      const { authorizationError, remoteAddress } = socket;
      socket.destroy();
      // A client that closed the connection itself knows the reason.
      if (codeOf(error) === 'ECONNRESET' && !authorizationError) return;
      const reason = authorizationError ? String(authorizationError) : messageOf(error);
      logger.warn('link-refused', { peer: String(remoteAddress), reason });
    });
  }

  /** Calls back once, when the channel is known. No frame has been consumed by then. */
  admit(socket: Socket, onAdmitted: Admit): void {
    const { security } = this.#options;
    socket.on('error', () => socket.destroy());
    socket.once('data', (bytes: Buffer) => {
      socket.pause();
      socket.unshift(bytes);
      if (beginsTls(bytes)) {
        this.#acceptor.accept(socket, (secured) => this.#secured(secured, onAdmitted));
      } else {
        onAdmitted(socket, { kind: 'plain', isAllowed: security.plainLinks.rule === 'allowed' });
        socket.resume();
      }
    });
  }

  #secured(socket: TLSSocket, onAdmitted: Admit): void {
    const { security, logger } = this.#options;
    const caller = security.nodeOf(socket);
    if (caller.kind === 'node') onAdmitted(socket, { kind: 'tls', caller: caller.id });
    else {
      logger.warn('link-refused', { peer: String(socket.remoteAddress), reason: caller.reason });
      socket.destroy();
    }
  }
}
