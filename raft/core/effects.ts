import type { Entry } from './entry.ts';
import type { Membership } from './membership.ts';
import type { Message } from './messages.ts';
import type { SnapshotMeta } from './snapshot.ts';
import type { EntryId, HardState, LogIndex, NodeId, Role, Term } from './types.ts';

/**
 * An action that the state machine requests. Effects are executed in order. One with an `after`
 * waits until every `persist` up to that `ioId` is durable; with `null` it does not wait.
 */
export type Effect =
  | PersistEffect
  | {
      readonly kind: 'send';
      readonly to: NodeId;
      readonly message: Message;
      readonly after: number | null;
    }
  | SendEntriesEffect
  | SendSnapshotEffect
  | FetchSnapshotEffect
  /** The commit index advanced, and entries up to it may be applied. */
  | { readonly kind: 'committed'; readonly commitIndex: LogIndex }
  | {
      readonly kind: 'proposal-accepted';
      readonly term: Term;
      readonly firstIndex: LogIndex;
      readonly count: number;
    }
  | {
      readonly kind: 'proposal-rejected';
      readonly reason: ProposalRejection;
      readonly leaderId: NodeId | null;
    }
  | { readonly kind: 'read-ready'; readonly readId: number; readonly index: LogIndex }
  | { readonly kind: 'read-rejected'; readonly readId: number; readonly leaderId: NodeId | null }
  | {
      readonly kind: 'role-changed';
      readonly role: Role;
      readonly term: Term;
      readonly leaderId: NodeId | null;
    }
  /** The configuration in entry `index` took effect, by an append or a truncation. */
  | {
      readonly kind: 'membership-changed';
      readonly index: LogIndex;
      readonly membership: Membership;
    }
  | {
      readonly kind: 'membership-change-ended';
      readonly changeId: number;
      readonly end: MembershipChangeEnd;
    }
  /**
   * A leadership transfer ended, or never began (`rejected`). After `aborted` this node still
   * leads, and accepts proposals again. The id is null for an automatic transfer.
   */
  | {
      readonly kind: 'transfer-ended';
      readonly transferId: number | null;
      readonly outcome: 'handed-over' | 'aborted' | 'rejected';
      readonly reason: string;
    };

/**
 * One synced batch: hard state, truncation and entries together or not at all. Completions come
 * back as `persisted` with the same id; ids grow by one. Neighbouring batches may be merged.
 */
export interface PersistEffect {
  readonly kind: 'persist';
  readonly ioId: number;
  readonly hardState: HardState | null;
  /** Remove entries from this index on, before anything else; null removes nothing. */
  readonly truncateFrom: LogIndex | null;
  /** Then replace the entries that this snapshot covers with it; null removes nothing. */
  readonly snapshot: SnapshotMeta | null;
  readonly entries: readonly Entry[];
}

/**
 * Send the entries in `[firstIndex, lastIndex]` to a peer as one `append-request`, or as several in
 * a row where the core did not know their sizes and they pass the byte limit. The core keeps no
 * payloads: the shell loads them from memory or the log store, and drops the effect if a loaded
 * entry's term is above `term` (the log was overwritten meanwhile, so this node no longer leads).
 * An empty range never occurs: that is a plain `send`.
 */
export interface SendEntriesEffect {
  readonly kind: 'send-entries';
  readonly to: NodeId;
  readonly term: Term;
  readonly previous: EntryId;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly readRound: number;
}

export type MembershipChangeEnd =
  /** The final configuration is committed, at `index`. */
  | { readonly kind: 'committed'; readonly index: LogIndex }
  /** Nothing was appended. `detail` is for people. */
  | {
      readonly kind: 'rejected';
      readonly reason: MembershipRejection;
      readonly detail: string;
      readonly leaderId: NodeId | null;
    }
  /** Leadership was lost meanwhile, so the change may or may not take effect. */
  | { readonly kind: 'unsettled'; readonly leaderId: NodeId | null };

export type MembershipRejection =
  /** Another node leads, or none does. */
  | 'not-leader'
  /** Leadership is being handed over. */
  | 'transferring'
  /** No entry of this leader's term is committed yet (HAZARDS R4). */
  | 'not-ready'
  /** The current configuration is not committed, or is joint (HAZARDS R5). */
  | 'change-in-progress'
  /** The node to remove or change is not a member. */
  | 'unknown-member'
  /** The node to add is already a member. */
  | 'already-member'
  /** The configuration would not change. */
  | 'nothing-changes'
  /** The result is invalid: it has no voter or only witnesses, or makes a witness a voter. */
  | 'unusable'
  /** A new voter is not a learner that has caught up, so commits might stop. */
  | 'not-caught-up'
  /** No majority of the new voters has responded recently, so commits might stop. */
  | 'no-quorum-heard';

/**
 * The entries that a peer needs next are compacted. Offer it the newest snapshot of the
 * `SnapshotStore` in an `install-snapshot` message, if that covers `coversAtLeast`. Otherwise send
 * nothing: the effect repeats after each election timeout while the peer needs a snapshot.
 */
export interface SendSnapshotEffect {
  readonly kind: 'send-snapshot';
  readonly to: NodeId;
  readonly term: Term;
  readonly coversAtLeast: LogIndex;
  /**
   * The snapshot metadata at the start of this node's log. It is offered to a peer without a
   * database, which has no data to fetch. Null for all other peers.
   */
  readonly logBase: SnapshotMeta | null;
}

/**
 * Fetch this snapshot from a peer and install it, durably; then the input `snapshot-installed`
 * follows, or `snapshot-failed`. One at a time: the next comes only after that.
 */
export interface FetchSnapshotEffect {
  readonly kind: 'fetch-snapshot';
  readonly from: NodeId;
  readonly meta: SnapshotMeta;
}

export type ProposalRejection =
  /** Another node leads, or none does. Nothing was appended. */
  | 'not-leader'
  /** Leadership is being handed over. Nothing was appended. */
  | 'transferring'
  /** Too much is appended and not yet committed. Nothing was appended; try again after commits. */
  | 'too-many-in-flight';
