import { isCaughtUp } from './catch-up.ts';
import { hasDiskIds, type Member, type Membership, memberOf } from './membership.ts';
import { isQuorumActive, mayChange, moveTo } from './membership-change.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';

/**
 * Promotes the first learner that has caught up and is meant to become a voter or a witness. Like
 * all membership changes, promotions happen one at a time.
 */
export function promoteLearner(state: RaftState, leader: LeaderState): void {
  if (leader.transfer !== null || !mayChange(state, leader)) return;
  const { index, membership } = state.memberships.current;
  const { incoming } = membership;
  const ready = incoming.find(
    (member) =>
      member.promotion !== null &&
      isDiskKnown(membership, member) &&
      isCaughtUp(state, leader, member.id) &&
      progressOf(leader, member.id).matchIndex >= index,
  );
  if (ready === undefined || ready.promotion === null) return;
  if (!willVote(state, ready)) {
    moveTo(state, leader, incoming);
    return;
  }
  const promoted = { ...ready, kind: ready.promotion, promotion: null };
  const next = incoming.map((member) => (member === ready ? promoted : member));
  if (isQuorumActive(state, leader, next)) moveTo(state, leader, next);
}

/**
 * A node votes only once it knows that a committed configuration lists its disk. A restart loses
 * the commit index, and electing a leader to restore it may need this very vote. So the learner's
 * own log must prove the commit, by having a later configuration, even an identical one.
 */
function willVote(state: RaftState, { id, disk }: Member): boolean {
  if (disk === undefined) return true;
  const { previous } = state.memberships;
  return previous !== null && memberOf(previous.membership, id)?.disk === disk;
}

/** A voter whose disk id is not recorded would enlarge the quorum, but never vote. */
function isDiskKnown(membership: Membership, { disk }: Member): boolean {
  return disk !== undefined || !hasDiskIds(membership);
}
