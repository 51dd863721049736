import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';
import { codeOf, messageOf } from '../../base/errors.ts';
import { foundNoTls } from '../../base/tls-acceptor.ts';
import type { NodeId } from '../core/types.ts';
import type { RefusalReason } from './refusal-reason.ts';

/** How the nodes of a cluster know each other: mutual TLS, each by the certificate of its node. */
export interface LinkSecurity {
  /** For `tls.connect`: whoever answers must be that node. */
  dialOptions(to: NodeId): ConnectionOptions;
  /** For `tls.createServer`: whoever calls must be a node of this cluster. */
  readonly acceptOptions: TlsOptions;
  nodeOf(socket: TLSSocket): LinkedNode;
  readonly plainLinks: PlainLinkPolicy;
}

/**
 * Whether nodes of releases before TLS are still spoken to. `unknown` at a node that knows nothing
 * of its cluster yet: it speaks to nobody without TLS, and believes the first node that says.
 */
export type PlainLinkRule = 'allowed' | 'refused' | 'unknown';

export interface PlainLinkPolicy {
  /** Now. `refused` is for ever. */
  readonly rule: PlainLinkRule;
  /** What another node of the cluster holds to, which has shown its certificate. */
  hear(rule: PlainLinkRule): void;
  /** Durable when it returns; throws when it cannot be. */
  refuse(): void;
}

export function plainLinkRule(text: string): PlainLinkRule {
  return text === 'allowed' || text === 'refused' ? text : 'unknown';
}

/** Which node speaks at the other end of a link, or why nobody who counts. */
export type LinkedNode =
  | { readonly kind: 'node'; readonly id: NodeId }
  | { readonly kind: 'nobody'; readonly reason: string };

/** What a link runs over; over TLS it is known which node speaks. */
export type Channel =
  | { readonly kind: 'plain'; readonly isAllowed: boolean }
  | { readonly kind: 'tls'; readonly caller: NodeId };

export interface LinkFault {
  readonly reason: RefusalReason;
  readonly detail: string;
}

/** Error codes of the system, such as `ECONNRESET`. */
const systemCode = /^E[A-Z]+$/;

/**
 * What the two sides of a TLS handshake have against each other. Null when the connection just
 * broke: that says nothing of either.
 */
export function handshakeFault(thrown: unknown): LinkFault | null {
  const code = codeOf(thrown);
  if (foundNoTls(thrown)) {
    return { reason: 'no-tls', detail: 'install this release there: nodes speak TLS alone' };
  }
  if (code !== undefined && systemCode.test(code)) return null;
  const detail =
    code === undefined
      ? messageOf(thrown)
      : `${code}: give all nodes the same cluster secret, and compare the clocks`;
  return { reason: 'certificate', detail };
}
