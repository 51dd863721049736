import { campaignDelayTicks, shouldLeadInstead } from './apply-lag.ts';
import { campaignInstead } from './election.ts';
import { yieldTurn } from './lost-leader.ts';
import type { PreVoteRequest, VoteRequest } from './messages.ts';
import { endPatienceWith } from './patience.ts';
import { allVoters } from './quorum.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';
import type { EntryId, NodeId } from './types.ts';

// Leader election on the voter's side. Neither the candidate nor this node has to be a member: the
// candidate may have a newer configuration, and decides which votes count (Raft thesis §4.1). No
// response is sent before its term and vote are durable (HAZARDS R1).

// A node whose disk is not admitted yet stays silent, because it cannot know its earlier votes.

/**
 * Replies whether this node would grant its vote, without changing term or vote (Raft thesis §9.6).
 * A node with much less apply lag denies a few times, and campaigns itself.
 */
export function receivePreVoteRequest(
  state: RaftState,
  from: NodeId,
  message: PreVoteRequest,
): void {
  if (message.term > state.term) endPatienceWith(state, from);
  // A candidate with an old term must learn the current one, or it would ask forever (HAZARDS R6).
  const isOver = message.term < state.term;
  if (!isOver && state.mayALeaderBeAlive) return;
  if (!isOver && !state.mayVote) return;
  const isTermFree = message.term > state.term || hasVoteFor(state, from);
  const isEligible = !isOver && isTermFree && isUpToDate(state, message.last);
  const isDeniedForLag = isEligible && shouldLeadInstead(state, message);
  const granted = isEligible && !isDeniedForLag;
  state.send(
    from,
    { kind: 'pre-vote-response', term: granted ? message.term : state.term, granted },
    'hard-state',
  );
  if (granted) yieldTurn(state, from);
  if (!isOver && !isUpToDate(state, message.last) && takesTurnOfAsker(state))
    campaignInstead(state);
  if (!isDeniedForLag) return;
  state.lagDenials += 1;
  campaignInstead(state);
}

export function receiveVoteRequest(state: RaftState, from: NodeId, message: VoteRequest): void {
  if (message.term < state.term) {
    respond(state, from, false);
    return;
  }
  // Ignore even the term: an isolated node must not depose a live leader (Raft thesis §4.2.3).
  if (!message.isTransfer && state.mayALeaderBeAlive) return;
  if (!state.mayVote) return;
  if (message.term > state.term) becomeFollower(state, { term: message.term, leaderId: null });
  const granted = hasVoteFor(state, from) && isUpToDate(state, message.last);
  if (granted) {
    state.setHardState({ term: state.term, votedFor: from });
    // Stop campaigning for the next term while the candidate may win this one.
    if (state.role.kind === 'pre-candidate') {
      becomeFollower(state, { term: state.term, leaderId: null });
    }
    state.resetElectionTimer();
  }
  respond(state, from, granted);
}

/**
 * Whether to campaign at once in place of a candidate with a shorter log. With `isThrifty`, some
 * followers are a tick behind. If one of them times out first, the failover would otherwise wait
 * for a second timeout. Nodes that let others go first still do.
 */
function takesTurnOfAsker(state: RaftState): boolean {
  const { isThrifty = false, electionTicksMax } = state.config;
  // Among more voters several would campaign at once, and split the votes.
  if (!isThrifty || allVoters(state.voters).length > 3) return false;
  const isHoldingOff =
    state.electionTimeoutTicks >= electionTicksMax || campaignDelayTicks(state) > 0;
  return state.isElectable && state.mayCampaign && !isHoldingOff;
}

/**
 * One vote per term, first come first served (Raft thesis §3.4); none is left once the term has a
 * leader.
 */
function hasVoteFor(state: RaftState, candidate: NodeId): boolean {
  if (state.votedFor !== null) return state.votedFor === candidate;
  return state.leaderId === null;
}

/** The candidate's log must be at least as up to date as this one (Raft thesis §3.6.1). */
function isUpToDate(state: RaftState, last: EntryId): boolean {
  const own = state.log.last;
  return last.term > own.term || (last.term === own.term && last.index >= own.index);
}

function respond(state: RaftState, to: NodeId, granted: boolean): void {
  state.send(to, { kind: 'vote-response', term: state.term, granted }, 'hard-state');
}
