import { assert } from '../../base/assert.ts';
import { isCaughtUp } from './catch-up.ts';
import type { MembershipRejection } from './effects.ts';
import { EntryKind } from './entry.ts';
import { memberChangesMax } from './limits.ts';
import { applyChanges, type ChangeRequest } from './member-changes.ts';
import {
  haveSameVoters,
  isJoint,
  isVoting,
  isWithoutState,
  type Member,
  type Membership,
  membershipFault,
  voterSetsOf,
} from './membership.ts';
import { encodeMembership } from './membership-codec.ts';
import { appendAsLeader } from './proposals.ts';
import { hasQuorum } from './quorum.ts';
import { isOwnTermCommitted } from './read-index.ts';
import { isRecentlyActive } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import { logIndex, type NodeId } from './types.ts';

// Membership changes by joint consensus (Raft thesis §4.3). Old and new configuration decide
// together until the joint one is committed; then the leader appends the new one alone. Every
// change of voters goes this way, so there is one rule to prove.

interface Refusal {
  readonly reason: MembershipRejection;
  readonly detail: string;
}

export function changeMembership(state: RaftState, request: ChangeRequest): void {
  const refusal = refusalNow(state) ?? beginChange(state, request);
  if (refusal === null) return;
  state.emit({
    kind: 'membership-change-ended',
    changeId: request.changeId,
    end: { kind: 'rejected', ...refusal, leaderId: state.leaderId },
  });
}

/** Processes a deferred change as if it were requested now. */
export function resumeChange(state: RaftState, leader: LeaderState): void {
  const request = leader.waitingChange;
  leader.waitingChange = null;
  if (request !== null) changeMembership(state, request);
}

/**
 * Appends the next configuration, as a joint one if the voters change. Requires `mayChange`.
 *
 * Invariant (HAZARDS I11): of two consecutive configurations either both have the same voters, or
 * one is joint and contains the other; so any two of their quorums intersect.
 */
export function moveTo(state: RaftState, leader: LeaderState, incoming: readonly Member[]): void {
  assert(mayChange(state, leader), 'one change at a time, after a commit of the own term');
  const before = state.memberships.current.membership.incoming;
  const outgoing = haveSameVoters(before, incoming) ? [] : before;
  appendMembership(state, leader, { incoming, outgoing });
}

/**
 * Whether the configuration may change now. An entry of the leader's term must be committed, so
 * that no other leader can still commit under an older configuration (HAZARDS R4). The current
 * configuration must be committed and not joint (R5). And the new entry must not come between the
 * fragments of one transaction (G9).
 */
export function mayChange(state: RaftState, leader: LeaderState): boolean {
  return isOwnTermCommitted(state, leader) && !isChanging(state) && !leader.awaitsMore;
}

/**
 * Takes the next step of a change once the previous one is committed: leaves a joint configuration,
 * even that of an earlier leader, or reports the end. A new leader first waits for a commit in its
 * own term.
 */
export function advanceMembership(state: RaftState, leader: LeaderState): void {
  const { index, membership } = state.memberships.current;
  if (!isOwnTermCommitted(state, leader) || index > state.log.commitIndex) return;
  if (isJoint(membership)) {
    if (leader.awaitsMore) return;
    appendMembership(state, leader, { incoming: membership.incoming, outgoing: [] });
    return;
  }
  if (leader.changeId === null) return;
  const { changeId } = leader;
  leader.changeId = null;
  state.emit({ kind: 'membership-change-ended', changeId, end: { kind: 'committed', index } });
}

/**
 * Called when leadership is lost. A deferred change is rejected. The outcome of a change in
 * progress is unknown, because the next leader may finish or undo it.
 */
export function abandonChange(
  state: RaftState,
  options: { readonly of: LeaderState; readonly leaderId: NodeId | null },
): void {
  resumeChange(state, options.of);
  const { changeId } = options.of;
  if (changeId === null) return;
  options.of.changeId = null;
  const end = { kind: 'unsettled', leaderId: options.leaderId } as const;
  state.emit({ kind: 'membership-change-ended', changeId, end });
}

function isChanging(state: RaftState): boolean {
  const { index, membership } = state.memberships.current;
  return isJoint(membership) || index > state.log.commitIndex;
}

function refusalNow(state: RaftState): Refusal | null {
  const { leader } = state;
  // A witness leads only until it has transferred leadership, and begins no change.
  if (leader === null || state.isWitness) {
    return { reason: 'not-leader', detail: 'this node does not lead' };
  }
  if (leader.transfer !== null) {
    return { reason: 'transferring', detail: 'leadership is being handed over' };
  }
  if (!isOwnTermCommitted(state, leader)) {
    return { reason: 'not-ready', detail: 'no entry of this term is committed yet' };
  }
  if (isChanging(state) || leader.waitingChange !== null) {
    return { reason: 'change-in-progress', detail: 'the previous change has not finished' };
  }
  return null;
}

function beginChange(state: RaftState, request: ChangeRequest): Refusal | null {
  const { changeId, changes } = request;
  const { leader } = state;
  assert(leader !== null, 'who does not lead was refused before');
  if (changes.length > memberChangesMax) {
    const detail = `${changes.length} changes, but at most ${memberChangesMax} are allowed at once`;
    return { reason: 'unusable', detail };
  }
  const before = state.memberships.current.membership.incoming;
  const changed = applyChanges(before, changes);
  if (changed.kind === 'refused') return { reason: changed.reason, detail: changed.detail };
  const { members } = changed;
  const fault =
    membershipFault({ incoming: members, outgoing: [] }) ?? statelessFault(before, members);
  if (fault !== null) return { reason: 'unusable', detail: fault };
  const refusal = quorumRefusal(state, leader, members);
  if (refusal !== null) return refusal;
  if (leader.awaitsMore) {
    leader.waitingChange = request;
    return null;
  }
  leader.changeId = changeId;
  moveTo(state, leader, members);
  return null;
}

/**
 * Refuses to give a database to a witness, or to a learner that is to become one. Such a node
 * compacts entries without applying them, so no database can be built from its log.
 */
function statelessFault(before: readonly Member[], after: readonly Member[]): string | null {
  const stateless = before.find(
    (member) =>
      isWithoutState(member) &&
      after.some((next) => next.id === member.id && !mayBecome(member, next)),
  );
  if (stateless === undefined) return null;
  const part = stateless.kind === 'witness' ? 'is a witness' : 'is to become a witness';
  return `${stateless.id} ${part} and has no database: remove it, then add it with an empty disk`;
}

function mayBecome(stateless: Member, next: Member): boolean {
  return stateless.kind === 'witness' ? next.kind === 'witness' : isWithoutState(next);
}

/**
 * Refuses a configuration whose majority is down or far behind. It would block every commit,
 * including its own reversal (Raft thesis §4.2.1).
 */
function quorumRefusal(
  state: RaftState,
  leader: LeaderState,
  members: readonly Member[],
): Refusal | null {
  const behind = members.find(
    (member) =>
      isVoting(member) && !state.isVoter(member.id) && !isCaughtUp(state, leader, member.id),
  );
  if (behind !== undefined) {
    const detail = `${behind.id} is not a learner that has caught up: add it as one with a promotion`;
    return { reason: 'not-caught-up', detail };
  }
  if (isQuorumActive(state, leader, members)) return null;
  return {
    reason: 'no-quorum-heard',
    detail: 'no majority of the new voters has responded recently',
  };
}

/** Whether a majority of the voters among `members` has responded recently. */
export function isQuorumActive(
  state: RaftState,
  leader: LeaderState,
  members: readonly Member[],
): boolean {
  const { self } = state.config;
  const voters = voterSetsOf({ incoming: members, outgoing: [] });
  return hasQuorum(voters, (id) => id === self || isRecentlyActive(state, leader, id));
}

function appendMembership(state: RaftState, leader: LeaderState, membership: Membership): void {
  const entry = {
    term: state.term,
    index: logIndex(state.log.lastIndex + 1),
    kind: EntryKind.membership,
    payload: encodeMembership(membership),
  };
  appendAsLeader(state, leader, [entry]);
}
