import type { Disk } from './disk.ts';
import type { Entry } from './entry.ts';
import type { Membership } from './membership.ts';
import type { SnapshotMeta } from './snapshot.ts';
import type { EntryId, LogIndex, NodeId, Term } from './types.ts';

/**
 * The Raft messages. `term` is the sender's current term, or in a pre-vote request the term in
 * which it would campaign. Loss, duplication, delay and reordering must all be harmless (I12).
 */
export type Message =
  | PreVoteRequest
  | PreVoteResponse
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | TimeoutNow
  | InstallSnapshot
  | ReadIndexRequest
  | ReadIndexResponse
  | RemovedNotice
  | Introduction;

/**
 * Asks whether the receiver would vote for the sender in `term`, and changes no vote or term (Raft
 * thesis §9.6). `appliedIndex` is that of the sender's MySQL: a voter that is far ahead may
 * campaign itself (`apply-lag.ts`).
 */
export interface PreVoteRequest {
  readonly kind: 'pre-vote-request';
  readonly term: Term;
  readonly last: EntryId;
  readonly appliedIndex: LogIndex;
}

export interface PreVoteResponse {
  readonly kind: 'pre-vote-response';
  /** The term asked for when granted, else the voter's current term. */
  readonly term: Term;
  readonly granted: boolean;
}

/**
 * Raft thesis §3.4. `isTransfer` lifts the rule of the minimum election timeout (§4.2.3, §3.10).
 */
export interface VoteRequest {
  readonly kind: 'vote-request';
  readonly term: Term;
  readonly last: EntryId;
  readonly isTransfer: boolean;
}

export interface VoteResponse {
  readonly kind: 'vote-response';
  readonly term: Term;
  readonly granted: boolean;
}

/**
 * AppendEntries; a heartbeat is one without entries (Raft thesis §3.5). `readRound` is the newest
 * quorum round of the leader: every response echoes the highest it has seen in this term (§6.4).
 */
export interface AppendRequest {
  readonly kind: 'append-request';
  readonly term: Term;
  readonly previous: EntryId;
  readonly entries: readonly Entry[];
  readonly commitIndex: LogIndex;
  readonly readRound: number;
}

export interface AppendResponse {
  readonly kind: 'append-response';
  readonly term: Term;
  readonly readRound: number;
  /** The newest entry that the responder's MySQL has applied. It ranks transfer targets. */
  readonly appliedIndex: LogIndex;
  readonly result:
    | { readonly kind: 'matched'; readonly matchIndex: LogIndex }
    /**
     * The follower's log does not hold `previous`. `conflict` is the newest entry the follower has
     * at or before `previous.index`, moved back over the whole run of a term the leader cannot
     * share (conflict back-up by term, §3.5).
     */
    | { readonly kind: 'conflict'; readonly previousIndex: LogIndex; readonly conflict: EntryId };
}

/**
 * Tells a campaigning node that the committed configuration at `membershipIndex` does not list it.
 * It would never find out otherwise, because it receives no more entries (Raft thesis §4.2.3).
 */
export interface RemovedNotice {
  readonly kind: 'removed-notice';
  readonly term: Term;
  readonly member: NodeId;
  readonly membershipIndex: LogIndex;
}

/** Raft thesis §3.10: start an election now, without pre-vote. */
export interface TimeoutNow {
  readonly kind: 'timeout-now';
  readonly term: Term;
}

/**
 * InstallSnapshot without the data (Raft thesis figure 5.3), for a follower that needs compacted
 * entries. The follower fetches the data outside Raft, and then acknowledges `meta.last` like an
 * append. The leader repeats the message until then.
 */
export interface InstallSnapshot {
  readonly kind: 'install-snapshot';
  readonly term: Term;
  readonly meta: SnapshotMeta;
}

/**
 * A follower asks its leader for a read index (end of Raft thesis §6.4). `readId` is the
 * follower's. `incarnation` is random for each start of the follower, so that a response to a
 * request from before a crash is ignored.
 */
export interface ReadIndexRequest {
  readonly kind: 'read-index-request';
  readonly term: Term;
  readonly readId: number;
  readonly incarnation: number;
}

export interface ReadIndexResponse {
  readonly kind: 'read-index-response';
  readonly term: Term;
  readonly readId: number;
  readonly incarnation: number;
  /** Null if the node does not lead in the request's term, or too many reads are waiting. */
  readonly index: LogIndex | null;
}

/**
 * A node's progress towards the bootstrap of its cluster:
 * - `waiting`: its log is empty, and an existing cluster may still contact it.
 * - `ready`: no cluster has done so in time.
 * - `born`: the cluster is bootstrapped, because this node or another has a log.
 */
export const bootstrapStages = ['waiting', 'ready', 'born'] as const;
export type BootstrapStage = (typeof bootstrapStages)[number];

/**
 * Reports the sender's disk on every connection, before any answer. If the disk is new or has lost
 * entries, the sender's earlier acknowledgements no longer count (`introductions.ts`).
 */
export interface Introduction {
  readonly kind: 'introduction';
  readonly term: Term;
  readonly disk: Disk;
  /** A random number for each start of the node. */
  readonly incarnation: number;
  /** The newest entry on the sender's disk. */
  readonly persistedIndex: LogIndex;
  readonly stage: BootstrapStage;
  /** Whether the sender may vote with this disk. If not, it expects an introduction in reply. */
  readonly mayVote: boolean;
  /** The configuration that bootstrapped the cluster, while the sender remembers it. */
  readonly firstMembership: Membership | null;
}
