import { beginCatchUp } from './catch-up.ts';
import { Progress } from './progress.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';

// The nodes that a leader replicates to: the other members and, briefly, those just removed.

/** Updates the leader's followers after a change of configuration. */
export function followMembership(state: RaftState, leader: LeaderState): void {
  for (const peer of state.peers) {
    // A member that is added again starts with new progress, because it may have another disk.
    if (leader.followers.has(peer) && !leader.departing.has(peer)) continue;
    leader.followers.set(peer, new Progress(state.config, state.log.lastIndex));
    leader.departing.delete(peer);
  }
  for (const peer of leader.followers.keys()) {
    const isDeparting = !state.peers.includes(peer);
    if (isDeparting && !leader.departing.has(peer)) leader.departing.set(peer, state.tick);
    if (isDeparting || state.isVoter(peer)) leader.catchUps.delete(peer);
    else if (!leader.catchUps.has(peer)) leader.catchUps.set(peer, beginCatchUp(state));
  }
}

/**
 * Stops replicating to a removed member one election timeout after its removal is committed. That
 * is enough for it to learn of the commit, and it is in no quorum meanwhile. A node that was down
 * is notified when it campaigns (`removal.ts`).
 */
export function tickDeparting(state: RaftState, leader: LeaderState): void {
  const isLeavingCommitted = state.memberships.current.index <= state.log.commitIndex;
  for (const [peer, sinceTick] of leader.departing) {
    if (!isLeavingCommitted) leader.departing.set(peer, state.tick);
    else if (state.tick - sinceTick >= state.config.electionTicksMax) {
      leader.departing.delete(peer);
      leader.followers.delete(peer);
    }
  }
}
