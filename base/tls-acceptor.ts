import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls';
import { messageOf } from './errors.ts';

/** First byte of a TLS handshake (RFC 8446, 5.1). Nothing else that is spoken here begins so. */
const tlsHandshake = 0x16;
/** OpenSSL read something else than TLS. Its code is not always that of the error. */
const otherThanTls = /wrong version number|packet length too long|record layer failure/;

export function beginsTls(bytes: Uint8Array): boolean {
  return bytes[0] === tlsHandshake;
}

/** Whether a handshake failed because the other side speaks no TLS. */
export function foundNoTls(thrown: unknown): boolean {
  return otherThanTls.test(messageOf(thrown));
}

/** What a port shows to clients, in PEM. */
export interface PortCertificate {
  readonly certificate: string;
  readonly key: string;
  /** The authorities that sign client certificates. Without them, clients are asked for none. */
  readonly clientAuthorities?: string;
}

/** A client may have no certificate, or a wrong one: look at `authorized` after the handshake. */
export function clientPortOptions({
  certificate,
  key,
  clientAuthorities,
}: PortCertificate): TlsOptions {
  if (clientAuthorities === undefined) return { cert: certificate, key };
  return {
    cert: certificate,
    key,
    ca: clientAuthorities,
    requestCert: true,
    rejectUnauthorized: false,
    // A resumed session would count by a certificate that nobody looks at again.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Ends TLS on connections that somebody else has accepted. */
export class TlsAcceptor {
  readonly #server: Server;
  readonly #waiting = new Map<string, (secured: TLSSocket) => void>();

  /** `onFailed`: a handshake came to nothing. */
  constructor(options: TlsOptions, onFailed: (error: Error, socket: TLSSocket) => void) {
    this.#server = createServer(options);
    this.#server.on('secureConnection', (secured) => this.#waiting.get(keyOf(secured))?.(secured));
    this.#server.on('tlsClientError', onFailed);
  }

  /** Whatever was read of the handshake must be given back to the socket before. */
  accept(socket: Socket, onSecured: (secured: TLSSocket) => void): void {
    const key = keyOf(socket);
    this.#waiting.set(key, onSecured);
    socket.once('close', () => {
      if (this.#waiting.get(key) === onSecured) this.#waiting.delete(key);
    });
    // The documented way. A `TLSSocket` made by hand hides errors that come after the handshake.
    this.#server.emit('connection', socket);
  }
}

function keyOf({ remoteAddress, remotePort, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localPort}`;
}
