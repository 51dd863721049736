import { hasQuorum } from './quorum.ts';
import { isCounted } from './receive-append-response.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';

/**
 * A leader that has not heard from a majority for an election timeout cannot commit, and may
 * already be deposed. It steps down, so that its clients find out (Raft thesis §6.2). Returns
 * whether it still leads.
 */
export function tickCheckQuorum(state: RaftState, leader: LeaderState): boolean {
  const { self } = state.config;
  const hasContact = hasQuorum(state.voters, (voter) => {
    if (voter === self) return true;
    if (!isCounted(state, leader, voter)) return false;
    const respondedAt = progressOf(leader, voter).respondedAtTick ?? leader.sinceTick;
    return state.tick - respondedAt < state.electionTimeoutTicks;
  });
  if (!hasContact) becomeFollower(state, { term: state.term, leaderId: null });
  return hasContact;
}
