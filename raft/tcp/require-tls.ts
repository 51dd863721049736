import type { NodeId } from '../core/types.ts';
import type { PeerLinkStatus } from './link-status.ts';
import type { OutboundStream } from './outbound-stream.ts';

/** The outcome of a request to require TLS between all nodes. */
export interface RequireTlsReport {
  /**
   * `required`: every member has stored the rule. `refused`: nothing was changed. `unknown`: some
   * members have stored it, and the others learn it at their next connection.
   */
  readonly outcome: 'required' | 'refused' | 'unknown';
  readonly reason: string;
}

/**
 * Returns why TLS cannot be required yet, or null if all members are connected over TLS. Version
 * 0.1.0a has no TLS, and a disconnected member that still runs it would be locked out.
 */
export function tooEarly(members: readonly PeerLinkStatus[]): string | null {
  const reasons = members.flatMap(({ id, channel, lastRefusal }) => {
    if (channel === 'tls') return [];
    if (channel === 'plain') {
      return [`${id} does not use TLS: install this release there, with the same cluster secret`];
    }
    return [`${id} is not connected${lastRefusal === null ? '' : `, ${lastRefusal}`}`];
  });
  return reasons.length === 0 ? null : reasons.join('; ');
}

/** Waits for one member's answer. Returns why the request failed, or null if it succeeded. */
export async function faultOf(
  id: NodeId,
  call: OutboundStream,
  tooLate: Promise<string>,
): Promise<string | null> {
  try {
    const answer = await Promise.race([call.answer, call.ended, tooLate]);
    if (typeof answer === 'string') return `${id} did not answer: ${answer}`;
    return answer.kind === 'accepted' ? null : `${id} refused: ${answer.reason}, ${answer.detail}`;
  } finally {
    call.close('done');
  }
}
