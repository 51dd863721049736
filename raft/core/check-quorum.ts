import { patienceTicks } from './config.ts';
import { hasAnsweredPing, pingVoters } from './ping.ts';
import { hasQuorum } from './quorum.ts';
import { openRound } from './read-index.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

/**
 * A leader that has not heard from a majority for an election timeout cannot commit, and may
 * already be deposed (Raft thesis §6.2). Stepping down would end all its sessions, so it first
 * waits for the majority to return. Meanwhile it sends only pings: if it can send but not receive,
 * its heartbeats would keep the others from electing. Returns whether it still leads.
 */
export function tickCheckQuorum(state: RaftState, leader: LeaderState): boolean {
  const { config, tick, electionTimeoutTicks } = state;
  const isMajority = (holdsFor: (voter: NodeId) => boolean): boolean =>
    hasQuorum(
      state.voters,
      (voter) => voter === config.self || (!state.hasForgotten(voter) && holdsFor(voter)),
    );
  const silenceOf = (voter: NodeId): number =>
    tick - (progressOf(leader, voter).respondedAtTick ?? leader.sinceTick);

  const isHeard = isMajority((voter) => silenceOf(voter) < electionTimeoutTicks);
  if (isHeard && !leader.isCutOff) return true;

  const silenceMax = Math.max(electionTimeoutTicks, patienceTicks(config));
  if (!isMajority((voter) => silenceOf(voter) < silenceMax)) {
    becomeFollower(state, { term: state.term, leaderId: null });
    return false;
  }
  const wasCutOff = leader.isCutOff;
  leader.isCutOff = !isMajority(
    (voter) =>
      silenceOf(voter) < electionTimeoutTicks ||
      hasAnsweredPing(state, voter, tick - electionTimeoutTicks),
  );
  if (leader.isCutOff && tick % config.heartbeatTicks === 0) pingVoters(state);
  if (wasCutOff && !leader.isCutOff) openRound(state, leader);
  return true;
}
