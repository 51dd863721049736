import { beginTransfer, bestTarget } from './leadership-transfer.ts';
import { isJoint, memberOf } from './membership.ts';
import type { LeaderState } from './role-state.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';

/**
 * Transfers leadership to the best voter if this node must not keep it. A witness, or a node that
 * is not electable, can be elected when its log is the longest, but cannot serve clients. A leader
 * that has removed itself replicates, without counting itself, only until the removal is committed
 * (Raft thesis §4.2.2, HAZARDS R15). Returns whether this node still leads.
 */
export function tickForcedTransfer(state: RaftState, leader: LeaderState): boolean {
  const isRemoved = hasRemovedItself(state);
  const mayStay = state.isElectable && !state.isWitness && !isRemoved;
  if (mayStay || leader.transfer !== null) return true;
  const target = bestTarget(state, leader);
  if (!isRemoved) {
    // Do not step down: no other node can be elected until it has this node's newest entries.
    if (target !== null) beginTransfer(state, leader, { target, transferId: null });
    return true;
  }
  if (target !== null && !leader.hasTriedTransfer) {
    leader.hasTriedTransfer = true;
    beginTransfer(state, leader, { target, transferId: null });
    return true;
  }
  becomeFollower(state, { term: state.term, leaderId: null });
  return false;
}

function hasRemovedItself(state: RaftState): boolean {
  const { index, membership } = state.memberships.current;
  if (state.isWitness) return false;
  const kind = memberOf(membership, state.config.self)?.kind;
  return kind !== 'voter' && !isJoint(membership) && index <= state.log.commitIndex;
}
