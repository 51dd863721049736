import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';

/** TLS at the admin port: for clients, and for nodes that know each other by their certificates. */
export interface AdminTls {
  /**
   * The current certificate for clients, in PEM, as on the SQL ports. It is renewed while the port
   * is open. Null if clients get no TLS.
   */
  readonly identity: { readonly certificate: string; readonly key: string } | null;
  /** A peer with a certificate from one of these authorities (PEM) is a node. */
  readonly authorities: readonly string[];
  /** The options of `tls.createServer` for connections from nodes. */
  readonly acceptOptions: TlsOptions;
  /** The options of `tls.connect` that verify that the server is this node. */
  dialOptions(to: string): ConnectionOptions;
  isNode(socket: TLSSocket): boolean;
}

/** The server name that nodes request. No real host can have it (RFC 6761 §6.4). */
export const nodesServerName = 'nodes.binraft.invalid';
