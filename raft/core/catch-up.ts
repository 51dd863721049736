import { progressOf } from './replication.ts';
import type { CatchUp, LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// Decides whether a learner is close enough to the leader to become a voter. See `CatchUp`.

export function beginCatchUp(state: RaftState): CatchUp {
  return { targetIndex: state.log.lastIndex, sinceTick: state.tick, wasQuick: false };
}

/** Called for each append response. Begins the next round if the learner has finished one. */
export function measureCatchUp(state: RaftState, leader: LeaderState, peer: NodeId): void {
  const catchUp = leader.catchUps.get(peer);
  if (catchUp === undefined || progressOf(leader, peer).matchIndex < catchUp.targetIndex) return;
  leader.catchUps.set(peer, { ...beginCatchUp(state), wasQuick: isQuick(state, catchUp) });
}

export function isCaughtUp(state: RaftState, leader: LeaderState, peer: NodeId): boolean {
  const catchUp = leader.catchUps.get(peer);
  return catchUp?.wasQuick === true && isQuick(state, catchUp);
}

function isQuick(state: RaftState, catchUp: CatchUp): boolean {
  return state.tick - catchUp.sinceTick < state.config.electionTicksMin;
}
