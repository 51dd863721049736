import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';
import { codeOf, messageOf } from '../../base/errors.ts';
import { foundNoTls } from '../../base/tls-acceptor.ts';
import type { NodeId } from '../core/types.ts';
import { type LinkFault, upgradeAdvice } from './refusal-reason.ts';

/** Mutual TLS between the nodes of a cluster, each with its own certificate. */
export interface LinkSecurity {
  /** Options for `tls.connect`. The server must be this node. */
  dialOptions(to: NodeId): ConnectionOptions;
  /** Options for `tls.createServer`. The client must be a node of this cluster. */
  readonly acceptOptions: TlsOptions;
  nodeOf(socket: TLSSocket): LinkedNode;
}

/** The authenticated node at the other end of a link, or why authentication failed. */
export type LinkedNode =
  | { readonly kind: 'node'; readonly id: NodeId }
  | { readonly kind: 'nobody'; readonly reason: string };

/** Error codes of the system, such as `ECONNRESET`. */
const systemCode = /^E[A-Z]+$/;

/** Explains a failed TLS handshake with this node. Null if the connection merely broke. */
export function handshakeFault(thrown: unknown, peer: NodeId): LinkFault | null {
  const code = codeOf(thrown);
  if (foundNoTls(thrown)) {
    const detail = `${peer} answers without TLS: check its address, or ${upgradeAdvice}`;
    return { reason: 'no-tls', detail };
  }
  if (code !== undefined && systemCode.test(code)) return null;
  const detail =
    code === undefined
      ? messageOf(thrown)
      : `${code}: give all nodes the same cluster secret, and compare the clocks`;
  return { reason: 'certificate', detail };
}
