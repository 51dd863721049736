import {
  authorityCertificate,
  newAuthority,
  newKeys,
  pemOf,
  type Signer,
  serverCertificate,
  withoutEnd,
} from '../../base/x509.ts';
import type { ServerTrust } from '../../proxy/options.ts';

/** The certificates with which this node's MySQL and its proxy authenticate each other. */
export interface ServerIdentity {
  /** The certificate, its key and the authority for client certificates, concatenated. */
  readonly pem: string;
  readonly trust: ServerTrust;
}

/** By default the authority is created for this one identity, and its key is then discarded. */
export function makeServerIdentity(authority: Signer = newAuthority('mysqld')): ServerIdentity {
  const { publicKey, privateKey } = newKeys();
  const subject = { organization: 'binraft', common: 'localhost' };
  // The certificate is used only by this process, and never leaves the machine.
  const owner = { subject, publicKey, validity: withoutEnd };
  const certificate = serverCertificate(owner, ['127.0.0.1'], authority);
  const clientAuthority = newAuthority('clients of mysqld');
  return {
    pem: `${certificate}${pemOf(privateKey)}${authorityCertificate(clientAuthority)}`,
    trust: { authority: authorityCertificate(authority), clientAuthority },
  };
}
