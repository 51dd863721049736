import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';

/** TLS at the admin port: for clients, and for nodes that know each other by their certificates. */
export interface AdminTls {
  /**
   * What clients see now, as at the ports for applications. PEM. Null: they get no TLS. Renewed
   * while the port is open.
   */
  readonly identity: { readonly certificate: string; readonly key: string } | null;
  /** PEM. Whoever has a certificate of one of these is a node. */
  readonly authorities: readonly string[];
  /** For `tls.createServer`, where nodes call. */
  readonly acceptOptions: TlsOptions;
  /** For `tls.connect`: whoever answers must be that node. */
  dialOptions(to: string): ConnectionOptions;
  isNode(socket: TLSSocket): boolean;
  /** Whether nodes of releases before TLS are still spoken to. */
  arePlainLinksAllowed(): boolean;
}

/** The server that nodes ask for, and nobody else can have (RFC 6761 §6.4). */
export const nodesServerName = 'nodes.binraft.invalid';
