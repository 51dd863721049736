import type { Socket } from 'node:net';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { foundNoTls, TlsAcceptor } from '../../base/tls-acceptor.ts';
import type { NodeId } from '../core/types.ts';
import type { LinkSecurity } from './link-security.ts';
import { upgradeAdvice } from './refusal-reason.ts';

export interface CallerCheckOptions {
  readonly security: LinkSecurity;
  readonly logger: Logger;
}

/** Authenticates incoming Raft connections. A caller must have a certificate of this cluster. */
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
      const reason = foundNoTls(error)
        ? `it calls without TLS: if it is a node, ${upgradeAdvice}`
        : messageOf(authorizationError ?? error);
      logger.warn('link-refused', { peer: String(remoteAddress), reason });
    });
  }

  /** Calls back once the caller has proved which node it is. */
  admit(socket: Socket, onAdmitted: (secured: Socket, caller: NodeId) => void): void {
    const { security, logger } = this.#options;
    socket.on('error', () => socket.destroy());
    this.#acceptor.accept(socket, (secured) => {
      const caller = security.nodeOf(secured);
      if (caller.kind === 'node') return onAdmitted(secured, caller.id);
      logger.warn('link-refused', { peer: String(secured.remoteAddress), reason: caller.reason });
      secured.destroy();
    });
  }
}
