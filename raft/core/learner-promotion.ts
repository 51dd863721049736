import { isCaughtUp } from './catch-up.ts';
import { type Member, type Membership, memberOf, namesDisks } from './membership.ts';
import { mayChange, moveTo } from './membership-change.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';

/**
 * Makes a voter, or a witness, of the first learner that is to become one and is caught up. One at
 * a time, as all changes.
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
  moveTo(state, leader, next);
}

/**
 * A node votes once it knows that a committed configuration names its disk. A restart forgets the
 * commit index, and no leader may be elected without this vote to tell it again. So the learner's
 * own log must prove it, by another configuration behind that one; the same again will do.
 */
function willVote(state: RaftState, { id, disk }: Member): boolean {
  if (disk === undefined) return true;
  const { previous } = state.memberships;
  return previous !== null && memberOf(previous.membership, id)?.disk === disk;
}

/** A voter whose disk is not written down would be counted, and give no vote. */
function isDiskKnown(membership: Membership, { disk }: Member): boolean {
  return disk !== undefined || !namesDisks(membership);
}
