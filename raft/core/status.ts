import { waitsFor } from './bootstrap.ts';
import { isCaughtUp } from './catch-up.ts';
import type { MemberKind, Membership } from './membership.ts';
import { memberOf } from './membership.ts';
import type { OverloadStatus } from './overload.ts';
import { readyIndex } from './read-index.ts';
import { isRemoved } from './removal.ts';
import type { RaftState } from './state.ts';
import type { LogIndex, NodeId, Role, Term } from './types.ts';

/** Another member as this node sees it. The nullable fields are known only on the leader. */
export interface PeerProgress {
  readonly id: NodeId;
  readonly kind: MemberKind;
  /** Whether this learner may be promoted now. Null for other kinds. */
  readonly isCaughtUp: boolean | null;
  readonly matchIndex: LogIndex | null;
  readonly appliedIndex: LogIndex | null;
  /**
   * On the leader: the process of this peer that is known to remember its votes. Only that process
   * can confirm leadership outside Raft's own rounds.
   */
  readonly trustedIncarnation?: number | undefined;
}

/** The indexes of a member that move with every commit. */
export type LogProgress = Pick<MemberView, 'lastIndex' | 'commitIndex' | 'appliedIndex'>;

/** The public state of a member, consistent as of its latest step. */
export interface MemberView {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  /** Identifies this process among all that have run as this node. */
  readonly incarnation?: number | undefined;
  /** Null also on a leader that waits for its majority, because another one may exist. */
  readonly leaderId: NodeId | null;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly persistedIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /**
   * The index of this leader's no-op once it is committed; otherwise null. Nothing may be served
   * before that (Raft thesis §6.4).
   */
  readonly leaderReadyIndex: LogIndex | null;
  /**
   * True when the current term has a known leader, and an entry that is committed here. Then an
   * entry of an earlier term is either in the log up to `commitIndex`, or can never commit. A
   * former primary waits for this before it starts MySQL, to know which transactions to keep.
   */
  readonly isTailDecided: boolean;
  readonly isTransferring: boolean;
  /** The last index of the snapshot that is being fetched and installed; otherwise null. */
  readonly installingIndex: LogIndex | null;
  /** The other members by the configuration in effect. */
  readonly peers: readonly PeerProgress[];
  /**
   * The configuration in effect, committed or not; joint while it has an `outgoing` part. The same
   * object until it changes.
   */
  readonly membership: Membership;
  /** The index of the configuration's entry; 0 for the initial members. */
  readonly membershipIndex: LogIndex;
  /** This node's kind; null while it waits to be added, or is being removed. */
  readonly memberKind: MemberKind | null;
  /**
   * Null if this node's disk is admitted. Before a bootstrap, it lists the members that have not
   * reported their disks. It is empty if the node waits for a leader to admit it.
   */
  readonly waitsFor: readonly NodeId[] | null;
  /**
   * This node was removed from the cluster for good, knows that this is committed, and may be
   * stopped.
   */
  readonly isRemoved: boolean;
}

/** The public state, plus the fields that `RaftNode` needs for reads and leases. */
export interface MachineStatus extends MemberView {
  /** The newest quorum round opened in this term; 0 when this node does not lead. */
  readonly readRound: number;
  /** The newest round that a quorum has confirmed in this term; 0 if this node does not lead. */
  readonly quorumRound: number;
  /**
   * Whether a lease may rest on `quorumRound`. False on every node but a leader, and for the rest
   * of the term once a TimeoutNow was sent: it may arrive at any time, and voters then elect its
   * receiver without waiting for the lease to end.
   */
  readonly isLeaseSafe: boolean;
  /**
   * Messages refused because no correct peer sends them. Growth means that a peer is broken or
   * foreign.
   */
  readonly refusedMessages: number;
  readonly overload: OverloadStatus | null;
}

/** Whether this node leads, but has not heard a majority for an election timeout. */
export function isCutOffLeader({ role, leaderId }: Pick<MemberView, 'leaderId' | 'role'>): boolean {
  return role === 'leader' && leaderId === null;
}

export function statusOf(state: RaftState): MachineStatus {
  const { leader, log, term } = state;
  const { commitIndex } = log;
  const { index: membershipIndex, membership } = state.memberships.current;
  return {
    id: state.config.self,
    role: state.role.kind,
    term,
    incarnation: state.announcedIncarnation,
    leaderId: shownLeader(state),
    firstIndex: log.firstIndex,
    lastIndex: log.lastIndex,
    persistedIndex: state.writes.persistedIndex,
    commitIndex,
    appliedIndex: log.appliedIndex,
    leaderReadyIndex: leader === null ? null : readyIndex(state, leader),
    isTailDecided: isTailDecided(state),
    isTransferring: leader !== null && leader.transfer !== null,
    installingIndex: state.fetching?.last.index ?? null,
    peers: state.peers.map((id) => {
      const progress = leader?.followers.get(id);
      return {
        id,
        kind: memberOf(membership, id)?.kind ?? 'learner',
        isCaughtUp: mayBePromoted(state, id),
        matchIndex: progress?.matchIndex ?? null,
        appliedIndex: progress?.appliedIndex ?? null,
        trustedIncarnation: trustedIncarnation(state, id),
      };
    }),
    membership,
    membershipIndex,
    memberKind: state.memberKind,
    waitsFor: waitsFor(state),
    isRemoved: isRemoved(state),
    readRound: leader?.reads.opened ?? 0,
    quorumRound: leader?.reads.confirmed ?? 0,
    isLeaseSafe: leader !== null && !leader.hasOfferedLeadership,
    refusedMessages: state.refusedMessages,
    overload: state.overload.status,
  };
}

/**
 * Whether the status would differ from `shown` only in how far logs reach: the indexes of
 * `LogProgress`, `persistedIndex`, and the indexes of peers. The commit of a configuration is more
 * than that. It runs after every turn, so it builds nothing.
 */
export function isOnlyProgress(state: RaftState, shown: MemberView): boolean {
  const { leader, log } = state;
  const { index, membership } = state.memberships.current;
  const isSame =
    shown.role === state.role.kind &&
    shown.term === state.term &&
    shown.incarnation === state.announcedIncarnation &&
    shown.leaderId === shownLeader(state) &&
    shown.firstIndex === log.firstIndex &&
    shown.isTransferring === (leader !== null && leader.transfer !== null) &&
    shown.installingIndex === (state.fetching?.last.index ?? null) &&
    shown.membership === membership &&
    shown.membershipIndex === index &&
    (isSettled(state, shown) || awaitsTheSame(state, shown));
  if (!isSame || leader === null) return isSame;
  for (const peer of shown.peers) {
    if (peer.isCaughtUp !== mayBePromoted(state, peer.id)) return false;
    if (peer.trustedIncarnation !== trustedIncarnation(state, peer.id)) return false;
  }
  return true;
}

/** Whether no commit can change more than indexes, while term, leader and configuration stay. */
function isSettled(state: RaftState, shown: MemberView): boolean {
  const isCommitted = shown.isTailDecided && shown.commitIndex >= shown.membershipIndex;
  return isCommitted && shown.waitsFor === null && state.removedAtIndex === 0;
}

/** Compares the fields that the first commit of a term, or that of a configuration, changes. */
function awaitsTheSame(state: RaftState, shown: MemberView): boolean {
  const { leader, log } = state;
  return (
    shown.leaderReadyIndex === (leader === null ? null : readyIndex(state, leader)) &&
    shown.isTailDecided === isTailDecided(state) &&
    shown.commitIndex >= shown.membershipIndex === log.commitIndex >= shown.membershipIndex &&
    String(shown.waitsFor) === String(waitsFor(state)) &&
    shown.isRemoved === isRemoved(state)
  );
}

function shownLeader({ leader, leaderId }: RaftState): NodeId | null {
  return leader?.isCutOff === true ? null : leaderId;
}

function isTailDecided({ leaderId, log, term }: RaftState): boolean {
  return leaderId !== null && log.commitIndex >= 1 && log.termAt(log.commitIndex) === term;
}

function mayBePromoted(state: RaftState, id: NodeId): boolean | null {
  const { leader } = state;
  return leader?.catchUps.has(id) === true ? isCaughtUp(state, leader, id) : null;
}

function trustedIncarnation(state: RaftState, id: NodeId): number | undefined {
  if (state.leader === null || state.hasForgotten(id)) return undefined;
  return state.disks.get(id)?.incarnation;
}
