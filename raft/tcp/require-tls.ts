import type { NodeId } from '../core/types.ts';
import type { PeerLinkStatus } from './link-status.ts';
import type { OutboundStream } from './outbound-stream.ts';

/** How the order to speak TLS alone ended, which holds for all nodes of a cluster. */
export interface RequireTlsReport {
  /**
   * `required`: each member has it on its disk. `refused`: nothing was changed. `unknown`: some
   * have it, and the others hear of it at their next link.
   */
  readonly outcome: 'required' | 'refused' | 'unknown';
  readonly reason: string;
}

/**
 * Why it is too early: a member that is away may be of a release without TLS, and would be shut
 * out. Null when all are there.
 */
export function tooEarly(members: readonly PeerLinkStatus[]): string | null {
  const reasons = members.flatMap(({ id, channel, lastRefusal }) => {
    if (channel === 'tls') return [];
    if (channel === 'plain') {
      return [`${id} speaks no TLS: install this release there, with the same cluster secret`];
    }
    return [`${id} is not connected${lastRefusal === null ? '' : `, ${lastRefusal}`}`];
  });
  return reasons.length === 0 ? null : reasons.join('; ');
}

/** What one member says to the order; null when it has carried it out. */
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
