import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';
import { codeOf, messageOf } from '../../base/errors.ts';
import { foundNoTls } from '../../base/tls-acceptor.ts';
import type { NodeId } from '../core/types.ts';
import type { RefusalReason } from './refusal-reason.ts';

/** Mutual TLS between the nodes of a cluster, each with its own certificate. */
export interface LinkSecurity {
  /** Options for `tls.connect`. The server must be this node. */
  dialOptions(to: NodeId): ConnectionOptions;
  /** Options for `tls.createServer`. The client must be a node of this cluster. */
  readonly acceptOptions: TlsOptions;
  nodeOf(socket: TLSSocket): LinkedNode;
  readonly plainLinks: PlainLinkPolicy;
}

/**
 * Version 0.1.0a has no TLS, and this rule says whether plaintext links to it are allowed. It is
 * `unknown` on a new node, which uses only TLS until it adopts the rule of a peer.
 */
export type PlainLinkRule = 'allowed' | 'refused' | 'unknown';

export interface PlainLinkPolicy {
  /** The current rule. `refused` is permanent. */
  readonly rule: PlainLinkRule;
  /** Receives the rule of a peer that has authenticated with its certificate. */
  receive(rule: PlainLinkRule): void;
  /** Sets the rule to `refused` durably, or fails. */
  refuse(): Promise<void> | void;
}

export function plainLinkRule(text: string): PlainLinkRule {
  return text === 'allowed' || text === 'refused' ? text : 'unknown';
}

/** The authenticated node at the other end of a link, or why authentication failed. */
export type LinkedNode =
  | { readonly kind: 'node'; readonly id: NodeId }
  | { readonly kind: 'nobody'; readonly reason: string };

/** Whether a link is plaintext or TLS. Only TLS authenticates the caller. */
export type Channel =
  | { readonly kind: 'plain'; readonly isAllowed: boolean }
  | { readonly kind: 'tls'; readonly caller: NodeId };

export interface LinkFault {
  readonly reason: RefusalReason;
  readonly detail: string;
}

/** Error codes of the system, such as `ECONNRESET`. */
const systemCode = /^E[A-Z]+$/;

/** Explains a failed TLS handshake. Null if the connection merely broke. */
export function handshakeFault(thrown: unknown): LinkFault | null {
  const code = codeOf(thrown);
  if (foundNoTls(thrown)) {
    return { reason: 'no-tls', detail: 'install this release there: nodes accept only TLS' };
  }
  if (code !== undefined && systemCode.test(code)) return null;
  const detail =
    code === undefined
      ? messageOf(thrown)
      : `${code}: give all nodes the same cluster secret, and compare the clocks`;
  return { reason: 'certificate', detail };
}
