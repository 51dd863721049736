import { Socket } from 'node:net';
import { connect } from 'node:tls';
import { assert } from '../../base/assert.ts';
import type { CertificateNames } from '../../base/certificate-names.ts';
import {
  authorityCertificate,
  newKeys,
  peerCertificate,
  pemOf,
  withoutEnd,
} from '../../base/x509.ts';
import type { ServerTrust } from '../options.ts';
import type { SessionSocket } from './session-socket.ts';

/** TLS to the local server, for accounts that ask for it. */
export class ServerTls {
  readonly #trust: ServerTrust;
  /** The keys of the local signers of client certificates, and of those certificates. */
  readonly #signing = newKeys();
  readonly #keys = newKeys();

  constructor(trust: ServerTrust) {
    this.#trust = trust;
  }

  /**
   * Calls back once the server has shown who it is; else the connection breaks. `certificate`: what
   * the server is to see of the client's.
   */
  start(
    plain: SessionSocket,
    certificate: CertificateNames | null,
    onSecured: () => void,
  ): SessionSocket {
    assert(plain instanceof Socket, 'TLS runs over a socket of the system');
    plain.removeAllListeners('data').pause();
    const secured = connect({
      socket: plain,
      ca: this.#trust.authority,
      ...(certificate === null ? {} : this.#standIn(certificate)),
      // Nobody else has a certificate of this authority.
      checkServerIdentity: () => undefined,
    });
    secured.once('secureConnect', onSecured);
    return secured;
  }

  /**
   * Only the client has the key of its own certificate. The server looks at the names in this one,
   * and at who vouches for its issuer.
   */
  #standIn({ issuer, subject }: CertificateNames): { readonly cert: string; readonly key: string } {
    const { publicKey, privateKey } = this.#keys;
    const signer = { name: issuer, ...this.#signing };
    const certificate = peerCertificate({ subject, publicKey, validity: withoutEnd }, signer);
    const chain = `${certificate}${authorityCertificate(signer, this.#trust.voucher)}`;
    return { cert: chain, key: pemOf(privateKey) };
  }
}
