import type { ClusterLink } from './cluster-link.ts';
import { otherHistoryReason } from './status/other-history.ts';

/**
 * Sends nothing to a member that holds another cluster under this cluster's id. It would answer
 * with that cluster's status, log entries and data.
 */
export function withoutOutsiders(
  link: ClusterLink,
  isOutsider: (id: string) => boolean,
): ClusterLink {
  const refuse = (id: string): Promise<never> =>
    Promise.reject(new Error(`${id} was not asked: ${otherHistoryReason}`));
  return {
    send: (peer, request, options) =>
      isOutsider(peer.id)
        ? Promise.resolve({ kind: 'rejected', reason: otherHistoryReason })
        : link.send(peer, request, options),
    openCopy: (peer, snapshot, signal) =>
      isOutsider(peer.id) ? refuse(peer.id) : link.openCopy(peer, snapshot, signal),
    openTunnel: (peer, tunnel) =>
      isOutsider(peer.id) ? refuse(peer.id) : link.openTunnel(peer, tunnel),
  };
}
