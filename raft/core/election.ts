import { campaignDelayTicks, claimedAppliedIndex } from './apply-lag.ts';
import { lastResortTimeouts } from './limits.ts';
import type { Message, PreVoteResponse, TimeoutNow, VoteResponse } from './messages.ts';
import { isPatient, tickPatience } from './patience.ts';
import { allVoters, voteOutcome } from './quorum.ts';
import type { CandidateState, PreCandidateState } from './role-state.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts';
import type { RaftState } from './state.ts';
import { type NodeId, term } from './types.ts';

// Leader election with pre-vote, on the candidate's side (Raft thesis §3.4, §9.6).

/** Advances the election timer, and campaigns when it expires. */
export function tickElection(state: RaftState): void {
  state.leaderSilenceTicks += 1;
  state.electionElapsedTicks += 1;
  if (!state.mayCampaign) return;
  tickPatience(state);
  const lateTicks = state.electionElapsedTicks - state.electionTimeoutTicks;
  if (lateTicks < 0 || lateTicks < campaignDelayTicks(state)) {
    if (state.electionElapsedTicks % state.config.heartbeatTicks === 0) askAgain(state);
    return;
  }
  // A node whose disk hangs must not campaign: nobody could rely on its vote or its log.
  if (!isDiskIdle(state)) return;
  if (!state.isElectable && !isLastResort(state)) {
    state.resetElectionTimer();
    return;
  }
  if (isPatient(state)) becomeFollower(state, { term: state.term, leaderId: null });
  else startPreVote(state);
}

/** A leader tells its chosen successor to campaign now, without pre-vote (Raft thesis §3.10). */
export function receiveTimeoutNow(state: RaftState, from: NodeId, message: TimeoutNow): void {
  if (message.term < state.term) return;
  if (message.term > state.term) becomeFollower(state, { term: message.term, leaderId: null });
  const isFromAnother = state.leaderId !== null && state.leaderId !== from;
  if (isFromAnother) {
    state.refusedMessages += 1;
    return;
  }
  // A witness would only transfer leadership again.
  const mayTakeOver = state.isElectable && state.mayCampaign && !state.isWitness;
  if (mayTakeOver) startElection(state, { isTransfer: true });
}

export function receivePreVoteResponse(
  state: RaftState,
  from: NodeId,
  message: PreVoteResponse,
): void {
  if (!message.granted && message.term > state.term) {
    becomeFollower(state, { term: message.term, leaderId: null });
    return;
  }
  if (state.role.kind !== 'pre-candidate') return;
  // A grant carries the term that was requested. Ignore grants from other campaigns.
  if (message.granted && message.term !== state.term + 1) return;
  state.role.votes.set(from, message.granted);
  decidePreVote(state, state.role.votes);
}

export function receiveVoteResponse(state: RaftState, from: NodeId, message: VoteResponse): void {
  if (message.term < state.term) return;
  if (message.term > state.term) {
    becomeFollower(state, { term: message.term, leaderId: null });
    return;
  }
  if (state.role.kind !== 'candidate') return;
  countVote(state, from, message.granted);
}

/** A candidate's own vote counts only once it is durable: a crash could lose it (HAZARDS R1). */
export function countOwnVote(state: RaftState): void {
  if (state.role.kind !== 'candidate') return;
  if (state.writes.isDurable(state.role.voteIoId)) countVote(state, state.config.self, true);
}

/** Campaigns before the election timeout, because a less suitable node has asked for pre-votes. */
export function campaignInstead(state: RaftState): void {
  if (state.role.kind === 'follower' && isDiskIdle(state)) startPreVote(state);
}

function startPreVote(state: RaftState): void {
  becomePreCandidate(state);
  askVoters(state);
  if (state.role.kind === 'pre-candidate') decidePreVote(state, state.role.votes);
}

/**
 * Repeats the vote requests. A request may be lost, and a voter ignores it until its own minimum
 * timeout has passed. Waiting for the next campaign would double the time without a leader. While a
 * disk write is pending, the first requests have not been sent yet.
 */
function askAgain(state: RaftState): void {
  if (isDiskIdle(state)) askVoters(state);
}

/** Asks everyone who has not answered in this campaign. */
function askVoters(state: RaftState): void {
  const { role } = state;
  if (role.kind !== 'pre-candidate' && role.kind !== 'candidate') return;
  for (const voter of allVoters(state.voters)) {
    if (voter === state.config.self) continue;
    if (!role.votes.has(voter)) state.send(voter, voteRequestOf(state, role), 'everything');
  }
}

/**
 * After long without a leader, even a node that is not electable campaigns. If its log is the
 * longest and its vote is needed, no other node can win.
 */
function isLastResort({ config, leaderSilenceTicks }: RaftState): boolean {
  return leaderSilenceTicks > lastResortTimeouts * config.electionTicksMax;
}

function isDiskIdle(state: RaftState): boolean {
  return state.writes.everything === null;
}

function voteRequestOf(state: RaftState, role: PreCandidateState | CandidateState): Message {
  const { last } = state.log;
  if (role.kind === 'pre-candidate') {
    const appliedIndex = claimedAppliedIndex(state);
    return { kind: 'pre-vote-request', term: term(state.term + 1), last, appliedIndex };
  }
  return { kind: 'vote-request', term: state.term, last, isTransfer: role.isTransfer };
}

function decidePreVote(state: RaftState, votes: ReadonlyMap<NodeId, boolean>): void {
  switch (voteOutcome(state.voters, votes)) {
    case 'won':
      startElection(state, { isTransfer: false });
      return;
    case 'lost':
      becomeFollower(state, { term: state.term, leaderId: null });
      return;
    case 'pending':
      return;
  }
}

function startElection(state: RaftState, options: { readonly isTransfer: boolean }): void {
  becomeCandidate(state, options);
  askVoters(state);
}

function countVote(state: RaftState, voter: NodeId, granted: boolean): void {
  if (state.role.kind !== 'candidate') return;
  // A replaced disk may be put back, and its log does not show that it was replaced.
  if (state.hasOtherDisk(voter)) return;
  // Only the first response counts, because a voter has one vote per term.
  if (!state.role.votes.has(voter)) state.role.votes.set(voter, granted);
  switch (voteOutcome(state.voters, state.role.votes)) {
    case 'won':
      becomeLeader(state);
      return;
    case 'lost':
      becomeFollower(state, { term: state.term, leaderId: null });
      return;
    case 'pending':
      return;
  }
}
