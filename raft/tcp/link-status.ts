import type { NodeId } from '../core/types.ts';

/** A peer as the transport sees it. */
export interface PeerLinkStatus {
  readonly id: NodeId;
  readonly isConnected: boolean;
  /** What messages to it travel over; null while it is not connected. */
  readonly channel: 'tls' | 'plain' | null;
  /** `refused: cluster-id, …` while the peer refuses this node; null otherwise. */
  readonly lastRefusal: string | null;
}
