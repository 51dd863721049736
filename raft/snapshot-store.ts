import type { SnapshotMeta } from './core/snapshot.ts';
import type { NodeId } from './core/types.ts';

/** A snapshot that the leader offers to a node that needs compacted entries. */
export interface SnapshotOffer {
  readonly from: NodeId;
  readonly meta: SnapshotMeta;
  /** Aborted when the node ends. */
  readonly signal: AbortSignal;
  /**
   * Reports progress. Call it for each chunk, and just before the data takes effect. Throws if the
   * log has meanwhile reached the snapshot, which would then set the data back.
   */
  check(): void;
}

/**
 * Stores and transfers the data of snapshots, which is opaque to Raft. The owner of the database
 * implements it.
 */
export interface SnapshotStore {
  /** The snapshot to offer; null when there is none. */
  describe(): SnapshotMeta | null;
  /**
   * Fetches the snapshot from any node, or an older one that the leader's log continues, and
   * returns which. It must be complete and durable by then, because Raft drops the log for it.
   */
  install(offer: SnapshotOffer): Promise<SnapshotMeta>;
  /** The node stops if an installation makes no progress for this long. Default: ten minutes. */
  readonly stallMsMax?: number;
}
