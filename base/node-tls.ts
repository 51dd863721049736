import { constants } from 'node:crypto';
import {
  type ConnectionOptions,
  createSecureContext,
  type SecureContext,
  type TlsOptions,
} from 'node:tls';

// Mutual TLS between nodes, for every port on which nodes speak to each other:
//
//   tls.connect({ host, port, ...dialOptions(credentials, 'n2') })   at the node that calls
//   tls.createServer(acceptOptions(() => credentials))               at the node that is called
//   nodeOf(socket, isMember)                                         at both, before the first byte
//
// Credentials are strings, so that `postMessage` can pass them to a worker thread. They are renewed
// while a node runs, so get the current ones for each connection, as `acceptOptions` does.

/** A node's certificate and key, and the CAs that it trusts, all in PEM. */
export interface NodeCredentials {
  readonly certificate: string;
  readonly key: string;
  /** A certificate from any of these CAs identifies a node of the cluster. */
  readonly authorities: readonly string[];
}

/** Options for `tls.connect`. The server must prove that it is node `to`, whatever its host. */
export function dialOptions(credentials: NodeCredentials, to: string): ConnectionOptions {
  return {
    secureContext: contextOf(credentials),
    // `acceptOptions` supplies its certificate through SNI, so a name is required.
    servername: to,
    rejectUnauthorized: true,
    checkServerIdentity: (_host, { subject }) =>
      subject.CN === to ? undefined : new Error(`${to} was called and ${subject.CN} answers`),
  };
}

/**
 * Options for `tls.createServer` and `https.createServer`. A client without a certificate of this
 * cluster causes `tlsClientError`, and never `secureConnection`.
 */
export function acceptOptions(current: () => NodeCredentials): TlsOptions {
  return {
    minVersion: 'TLSv1.3',
    requestCert: true,
    rejectUnauthorized: true,
    // A resumed session would skip the verification of the certificate.
    secureOptions: constants.SSL_OP_NO_TICKET,
    // This runs at each handshake, so renewed credentials take effect at once.
    SNICallback: (_name, callback) => callback(null, contextOf(current())),
  };
}

const contexts = new WeakMap<NodeCredentials, SecureContext>();

/** Contexts are cached, because parsing the keys takes longer than connecting. */
function contextOf(credentials: NodeCredentials): SecureContext {
  const known = contexts.get(credentials);
  if (known !== undefined) return known;
  const context = createSecureContext({
    cert: credentials.certificate,
    key: credentials.key,
    ca: [...credentials.authorities],
    minVersion: 'TLSv1.3',
  });
  contexts.set(credentials, context);
  return context;
}
