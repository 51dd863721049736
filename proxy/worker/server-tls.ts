import { constants, generateKeyPair, privateDecrypt } from 'node:crypto';
import { Socket } from 'node:net';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { assert } from '../../base/assert.ts';
import type { CertificateNames } from '../../base/certificate-names.ts';
import {
  authorityCertificate,
  newKeys,
  peerCertificate,
  pemOf,
  withoutEnd,
} from '../../base/x509.ts';
import type { PasswordKey } from '../core/login/server-login.ts';
import type { ServerTrust } from '../options.ts';
import type { SessionSocket } from './session-socket.ts';

const keyBits = 2048;
const generate = promisify(generateKeyPair);
const padding = constants.RSA_PKCS1_OAEP_PADDING;

/** TLS to the local server, for accounts that ask for it. */
export class ServerTls {
  readonly #trust: ServerTrust;
  /** The keys of the local signers of client certificates, and of those certificates. */
  readonly #signing = newKeys();
  readonly #keys = newKeys();
  #key: Promise<PasswordKey> | null = null;

  constructor(trust: ServerTrust) {
    this.#trust = trust;
  }

  /** Made when it is first needed, and only ever used within this machine or between nodes. */
  passwordKey(): Promise<PasswordKey> {
    this.#key ??= makePasswordKey();
    return this.#key;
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

async function makePasswordKey(): Promise<PasswordKey> {
  const { publicKey, privateKey } = await generate('rsa', { modulusLength: keyBits });
  return {
    publicPem: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    open: (sealed) => {
      try {
        return privateDecrypt({ key: privateKey, padding }, sealed);
      } catch {
        return null;
      }
    },
  };
}
