import { isJoint, memberOf } from './membership.ts';
import type { Message, RemovedNotice } from './messages.ts';
import { isPing } from './ping.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// A removed node gets no more entries, and may never see the configuration that removes it, so it
// would campaign forever (Raft thesis §4.2.3). Pre-vote and the quorum check keep it from
// disrupting the cluster (HAZARDS R7). This file notifies it of its removal.

/**
 * Notifies a node that campaigns, pings or introduces itself, but is not in the committed
 * configuration. Followers do so too, because the node may not know the leader. That is safe,
 * because the receiver ignores a notice that is older than its own configuration. Returns whether
 * one was sent.
 */
export function notifyIfRemoved(state: RaftState, from: NodeId, message: Message): boolean {
  if (!isAsking(message)) return false;
  const { index, membership } = state.memberships.current;
  // The initial members, at index 0, are not evidence of a removal.
  const isSettled = index > 0 && !isJoint(membership) && index <= state.log.commitIndex;
  const isOut = memberOf(membership, from) === null;
  if (!isSettled || !isOut) return false;
  const notice = { kind: 'removed-notice', term: state.term, member: from } as const;
  state.send(from, { ...notice, membershipIndex: index }, 'hard-state');
  return true;
}

function isAsking(message: Message): boolean {
  const { kind } = message;
  if (kind === 'pre-vote-request' || kind === 'vote-request') return true;
  return kind === 'introduction' || isPing(message);
}

/** Stops this node's campaigns until a newer configuration lists it again. It still votes. */
export function receiveRemovedNotice(state: RaftState, message: RemovedNotice): void {
  const { index } = state.memberships.current;
  // After a restart the configuration that leaves this node out may be here, and not known to be
  // committed.
  const confirmsCommit = message.membershipIndex === index && state.memberKind === null;
  const isNewer = message.membershipIndex > index || confirmsCommit;
  if (message.member !== state.config.self) {
    state.refusedMessages += 1;
    return;
  }
  if (!isNewer) return;
  state.removedAtIndex = message.membershipIndex;
  const isCampaigning = state.role.kind === 'pre-candidate' || state.role.kind === 'candidate';
  if (isCampaigning) becomeFollower(state, { term: state.term, leaderId: null });
}

/**
 * Whether this node knows that it is no longer a member; one that was never added does not count.
 */
export function isRemoved(state: RaftState): boolean {
  const { index, membership } = state.memberships.current;
  if (state.hasRemovalNotice) return true;
  const isCommitted = index <= state.log.commitIndex && index > 0;
  const { self } = state.config;
  return isCommitted && memberOf(membership, self) === null && state.memberships.hasNamed(self);
}
