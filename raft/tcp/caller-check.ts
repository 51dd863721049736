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
 * Nodes with TLS and without arrive at one port. The first byte tells them apart; of those with TLS
 * only nodes of this cluster pass.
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
      // Whoever hangs up has seen why.
      if (codeOf(error) === 'ECONNRESET' && !authorizationError) return;
      const reason = authorizationError ? String(authorizationError) : messageOf(error);
      logger.warn('link-refused', { peer: String(remoteAddress), reason });
    });
  }

  /** Called back once, when it is known who speaks: everything said is still to be read then. */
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
