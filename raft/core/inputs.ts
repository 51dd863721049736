import type { MemberChange } from './member-changes.ts';
import type { Message } from './messages.ts';
import type { Proposal } from './proposals.ts';
import type { SnapshotMeta } from './snapshot.ts';
import type { LogIndex, NodeId } from './types.ts';

/**
 * What a peer's host has done with a connection. `closed` is an orderly end, as opposed to a reset
 * or a timeout.
 */
export type PortSign = 'accepted' | 'refused' | 'closed';

/** An event for the Raft state machine, which itself does no I/O and reads no clock. */
export type Input =
  | { readonly kind: 'tick' }
  /** This process did not run for so many ticks, which are not made up for. */
  | { readonly kind: 'stalled'; readonly ticks: number }
  /** A leader appends an empty entry, whose commit shows that the disks of a majority work. */
  | { readonly kind: 'probe-disks' }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message }
  /** Answered in the same step. */
  | ({ readonly kind: 'propose' } & Proposal)
  /** All `persist` effects up to and including `ioId` are durable. */
  | { readonly kind: 'persisted'; readonly ioId: number }
  /**
   * Start (or join) a quorum round for this read; answered by `read-ready` or `read-rejected` with
   * the id.
   */
  | { readonly kind: 'read-index'; readonly readId: number }
  /**
   * The same, on any node: one that does not lead asks its leader (Raft thesis §6.4). Rejected when
   * no leader answers within an election timeout. The index says nothing about who leads now.
   */
  | { readonly kind: 'read-index-of-leader'; readonly readId: number }
  /**
   * `target: null` lets the machine choose the voter (`bestTarget`). Answered by `transfer-ended`
   * with the id.
   */
  | {
      readonly kind: 'transfer-leadership';
      readonly transferId: number;
      readonly target: NodeId | null;
    }
  /**
   * Move to a configuration that differs by all of these changes at once. Answered by
   * `membership-change-ended` with the id: in the same step when it is rejected, else when the last
   * configuration of the change is committed or leadership is gone.
   */
  | {
      readonly kind: 'change-membership';
      readonly changeId: number;
      readonly changes: readonly MemberChange[];
    }
  /**
   * Become follower at once, in the same term, and do not campaign for one full election timeout.
   */
  | { readonly kind: 'step-down' }
  /** The newest entry that the local MySQL has applied. It decreases after a rebuild. */
  | { readonly kind: 'applied'; readonly index: LogIndex; readonly isLagging?: boolean }
  /** A node that is marked for rebuild is not electable. It still votes. */
  | { readonly kind: 'set-electable'; readonly isElectable: boolean }
  /** A node that is barred steps down, and never campaigns: the members have another cluster. */
  | { readonly kind: 'set-barred'; readonly isBarred: boolean }
  /** Whether the local MySQL runs. If not, a failover to this node would wait for its startup. */
  | { readonly kind: 'set-server-up'; readonly isServerUp: boolean }
  /** See `RaftState.ranks`. */
  | { readonly kind: 'set-ranks'; readonly ranks: ReadonlyMap<string, number> }
  /** See `RaftConfig.needsBootstrapPermit`. */
  | { readonly kind: 'permit-bootstrap' }
  /** There is a new connection to the peer. */
  | { readonly kind: 'peer-connected'; readonly peer: NodeId }
  /** The transport lost the peer: what was in flight is gone; fall back to probing. */
  | { readonly kind: 'peer-unreachable'; readonly peer: NodeId }
  | { readonly kind: 'peer-port'; readonly peer: NodeId; readonly sign: PortSign }
  /** A `send-entries` effect could not be carried out. */
  | { readonly kind: 'send-failed'; readonly peer: NodeId }
  /**
   * Drop the entries up to `upTo`, but only those that are applied and durable here. The caller
   * must ensure that the applied data survives a crash, and that nobody still needs the entries.
   */
  | { readonly kind: 'compact'; readonly upTo: LogIndex }
  /** The snapshot that `meta` describes, or a later one, is installed and durable. */
  | { readonly kind: 'snapshot-installed'; readonly meta: SnapshotMeta }
  /** The snapshot could not be fetched or installed. The leader will offer one again. */
  | { readonly kind: 'snapshot-failed'; readonly meta: SnapshotMeta };
