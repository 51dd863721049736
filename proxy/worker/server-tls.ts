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

const issuedMax = 1000;

/** TLS to the local server, for accounts that ask for it. */
export class ServerTls {
  readonly #trust: ServerTrust;
  /** The keys of the local signers of client certificates, and of those certificates. */
  readonly #signing = newKeys();
  readonly #keys = newKeys();
  readonly #issued = new Map<string, string>();

  constructor(trust: ServerTrust) {
    this.#trust = trust;
  }

  /**
   * Starts TLS, and calls back once the server is authenticated; otherwise the connection fails.
   * `certificate` has the names from the client's certificate, which the server must see.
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
      ...(certificate === null ? {} : this.#substituteFor(certificate)),
      // The name needs no check, because this CA has signed only the server's certificate.
      checkServerIdentity: () => undefined,
    });
    secured.once('secureConnect', onSecured);
    return secured;
  }

  /**
   * Issues a substitute certificate, because only the client has the key of its own. The server
   * checks the names in it, and that its issuer is signed by the CA that the server trusts.
   */
  #issue({ issuer, subject }: CertificateNames): string {
    const { publicKey } = this.#keys;
    const signer = { name: issuer, ...this.#signing };
    const certificate = peerCertificate({ subject, publicKey, validity: withoutEnd }, signer);
    return `${certificate}${authorityCertificate(signer, this.#trust.clientAuthority)}`;
  }

  /** Issuing takes milliseconds, so the logins of one client share a certificate. */
  #substituteFor(names: CertificateNames): { readonly cert: string; readonly key: string } {
    const id = Buffer.concat([names.issuer, names.subject]).toString('latin1');
    const cert = this.#issued.get(id) ?? this.#issue(names);
    if (this.#issued.size === issuedMax) this.#issued.clear();
    this.#issued.set(id, cert);
    return { cert, key: pemOf(this.#keys.privateKey) };
  }
}
