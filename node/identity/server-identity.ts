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

/** What this node's MySQL shows to the node's proxy, and what the two know each other by. */
export interface ServerIdentity {
  /** Certificate, key, and the authority by which it takes clients, one behind the other. */
  readonly pem: string;
  readonly trust: ServerTrust;
}

/** `authority`: a node makes it for this one alone, and then forgets its key. */
export function makeServerIdentity(authority: Signer = newAuthority('mysqld')): ServerIdentity {
  const { publicKey, privateKey } = newKeys();
  const subject = { organization: 'binraft', common: 'localhost' };
  // It holds for as long as the process, and never leaves the machine.
  const owner = { subject, publicKey, validity: withoutEnd };
  const certificate = serverCertificate(owner, ['127.0.0.1'], authority);
  const voucher = newAuthority('clients of mysqld');
  return {
    pem: `${certificate}${pemOf(privateKey)}${authorityCertificate(voucher)}`,
    trust: { authority: authorityCertificate(authority), voucher },
  };
}
