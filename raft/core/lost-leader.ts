import { endPatienceWith, overdueTicks } from './patience.ts';
import { allVoters } from './quorum.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// What a follower concludes from its connections. When the leader's process ends, all followers
// see that at once. So they take turns to campaign, instead of waiting for a random time. The next
// message of a leader withdraws every conclusion, and draws a new timeout.

/** The turns begin at the shortest election timeout, so a lease stays safe. */
export function leaderDisconnected(state: RaftState, leaderId: NodeId): void {
  const { heartbeatTicks, electionTicksMin, electionTicksMax, self } = state.config;
  const turn = turnOf(state, self, leaderId);
  if (turn === null || letsOthersGoFirst(state)) return;
  // The extra tick is for voters that heard the leader a little later, and would not answer yet.
  const ticks = electionTicksMin + 1 + turn * heartbeatTicks;
  state.electionTimeoutTicks = Math.min(ticks, electionTicksMax - 1);
}

/** If several connections break at once, a firewall is more likely than the end of a process. */
export function followerDisconnected(state: RaftState, peer: NodeId): void {
  if (state.isVoter(peer)) state.leaderPort = { kind: 'inconclusive' };
}

/**
 * If the leader's port refuses connections, this node votes at once, and the turns begin when a
 * heartbeat is overdue. A firewall refuses too, but an election still needs a majority that cannot
 * reach the leader, and a leader that lives on can confirm nothing without that majority.
 */
export function peerNotListening(state: RaftState, peer: NodeId): void {
  if (state.patience?.contact === 'lost') return;
  endPatienceWith(state, peer);
  if (peer !== state.leaderId || state.leaderPort !== null) return;
  // A leader with a lease answers reads without asking a majority (HAZARDS R9).
  if (state.config.isLeaseOn === true) return;
  state.leaderPort = { kind: 'refuses', leaderId: peer };
  const { heartbeatTicks, self } = state.config;
  const turn = turnOf(state, self, peer);
  if (turn === null || letsOthersGoFirst(state)) return;
  const firstTicks = Math.max(state.electionElapsedTicks + 1, heartbeatTicks + overdueTicks);
  // A node that was refused later ignores the first request. Its turn comes after the second.
  const ticks = firstTicks + turn * (heartbeatTicks + 1);
  state.electionTimeoutTicks = Math.min(ticks, state.electionTimeoutTicks);
}

/**
 * Followers are refused at different moments, so two turns can coincide. The later node then gives
 * up its campaign when it grants the other's pre-vote, or they would split the votes.
 */
export function yieldTurn(state: RaftState, candidate: NodeId): void {
  const { leaderPort, role, config } = state;
  if (leaderPort?.kind !== 'refuses' || role.kind !== 'pre-candidate') return;
  const theirs = turnOf(state, candidate, leaderPort.leaderId);
  const own = turnOf(state, config.self, leaderPort.leaderId);
  if (theirs !== null && own !== null && theirs < own)
    becomeFollower(state, { term: state.term, leaderId: null });
}

/** Counts from 0, in an order that changes with the term. Null for a node that has no turn. */
function turnOf(state: RaftState, id: NodeId, leaderId: NodeId): number | null {
  const successors = allVoters(state.voters).filter((voter) => voter !== leaderId);
  const position = successors.toSorted().indexOf(id);
  return position === -1 ? null : (position + state.term) % successors.length;
}

/** True for a witness, and for a node that has stepped down. */
function letsOthersGoFirst({ electionTimeoutTicks, config }: RaftState): boolean {
  return electionTimeoutTicks >= config.electionTicksMax;
}
