import type { SnapshotMeta } from './core/snapshot.ts';
import type { NodeId } from './core/types.ts';

/** What a leader offers to a node that lacks entries which its log no longer has. */
export interface SnapshotOffer {
  readonly from: NodeId;
  readonly meta: SnapshotMeta;
  /** Aborted when the node ends. */
  readonly signal: AbortSignal;
  /**
   * A sign of life, for each piece and right before a state takes effect. Throws when the log has
   * come that far by itself: the snapshot would take the state back.
   */
  check(): void;
}

/**
 * Where the state that a snapshot stands for is kept. Raft knows neither its bytes nor how they
 * travel. Owned by raft, implemented by whoever owns the state.
 */
export interface SnapshotStore {
  /** The snapshot to offer; null when there is none. */
  describe(): SnapshotMeta | null;
  /**
   * Gets the snapshot from any node, or an older one that the leader's log continues, and answers
   * which. It is whole and durable when the promise settles: the log is dropped for it.
   */
  install(offer: SnapshotOffer): Promise<SnapshotMeta>;
  /** Without a sign of life for so long, the node ends. Ten minutes if not given. */
  readonly stallMsMax?: number;
}
