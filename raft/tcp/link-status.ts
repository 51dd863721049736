import type { MemberAddress } from '../core/membership.ts';
import type { NodeId } from '../core/types.ts';

/** A peer as the transport sees it. */
export interface PeerLinkStatus {
  readonly id: NodeId;
  readonly isConnected: boolean;
  /** `refused: cluster-id, …` while the peer refuses this node; null otherwise. */
  readonly lastRefusal: string | null;
  /** Set if the peer calls this node from another address than the one that is dialled in vain. */
  readonly movedTo?: MemberAddress;
}
