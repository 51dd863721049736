import { beginTransfer, bestTarget, rankOf } from './leadership-transfer.ts';
import { lagDenialsMax } from './limits.ts';
import type { PreVoteRequest } from './messages.ts';
import { readyIndex } from './read-index.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import type { LogIndex } from './types.ts';

// A leader serves clients only once its MySQL has applied the whole log, so elections should prefer
// the node with the least apply lag. Nothing here decides who may lead. It only delays campaigns,
// denies some pre-votes, which are not binding, and transfers leadership. DESIGN.md explains why
// that is safe, and why a lagging node still leads if no other can.

/** The number of entries that the local MySQL has yet to apply; 0 before its first report. */
function applyLag({ log }: RaftState): number {
  const applied = log.reportedAppliedIndex;
  return applied === null ? 0 : log.lastIndex - applied;
}

/**
 * The difference in entries that is too small to prefer another node. A few entries can take long,
 * so for a MySQL that reports a lag, it is at most half of what that MySQL has left.
 */
function lagBound(state: RaftState): number {
  const { applyLagMax } = state.config;
  return state.isLagging ? Math.min(applyLagMax, Math.max(1, applyLag(state)) / 2) : applyLagMax;
}

/**
 * The ticks that a lagging node adds to its election timeout: none up to the lag bound, and then in
 * proportion to the lag. From twice the bound on, every node without lag campaigns first. The delay
 * can grow to double that, so that the better of two lagging nodes goes first. A node whose MySQL
 * is down gets the maximum.
 */
export function campaignDelayTicks(state: RaftState): number {
  // The only voter has nobody to wait for, and a witness already has a longer timeout.
  if (state.isOnlyVoter || state.isWitness) return 0;
  const { electionTicksMin, electionTicksMax } = state.config;
  const spread = electionTicksMax - electionTicksMin;
  if (!state.isServerUp) return 2 * spread;
  const bound = lagBound(state);
  const excess = applyLag(state) - bound;
  if (excess <= 0) return 0;
  return Math.min(2 * spread, Math.ceil((excess * spread) / bound));
}

/** The applied index for a pre-vote request. No lag is assumed before MySQL's first report. */
export function claimedAppliedIndex({ log }: RaftState): LogIndex {
  return log.reportedAppliedIndex ?? log.lastIndex;
}

/**
 * Whether this node should lead instead of the candidate. Their logs must be equal, so that the
 * candidate will vote for this node, and this node must be ahead by more than the lag bound.
 */
export function shouldLeadInstead(state: RaftState, candidate: PreVoteRequest): boolean {
  const { last, reportedAppliedIndex } = state.log;
  if (reportedAppliedIndex === null || !state.isServerUp) return false;
  if (!state.isElectable || !state.mayCampaign) return false;
  if (state.lagDenials >= lagDenialsMax) return false;
  const isEqual = last.term === candidate.last.term && last.index === candidate.last.index;
  return isEqual && reportedAppliedIndex - candidate.appliedIndex > lagBound(state);
}

/**
 * Transfers leadership from a lagging leader to a voter that is ahead by more than the lag bound.
 * Such a voter may appear after the election, back from a crash or newly added. After two election
 * timeouts, any voter that could serve at once will do.
 *
 * This happens only until the leader's MySQL has applied the first entry of the term, so a late
 * report never interrupts a serving primary. Each voter gets one offer per term, and each transfer
 * goes to a node that has applied more, so leadership cannot go in circles.
 */
export function tickLagTransfer(state: RaftState, leader: LeaderState): void {
  if (leader.transfer !== null) return;
  // Until the term's first entry is committed, the leader's view of the others is out of date.
  const ready = readyIndex(state, leader);
  const own = state.log.reportedAppliedIndex;
  if (ready === null || state.log.appliedIndex >= ready) return;
  // A MySQL that has not reported yet may be in a crash recovery of many minutes.
  if (own === null && state.isServerUp) return;
  const bound = lagBound(state);
  const isLate = state.tick - leader.sinceTick >= 2 * state.config.electionTicksMax;
  if (applyLag(state) <= bound && !isLate) return;
  const sooner = state.peers.filter((peer) => {
    const theirs = progressOf(leader, peer).appliedIndex;
    if (theirs === null || leader.failedTransfers.has(peer)) return false;
    // Even a few entries can take long or forever: a schema change, or stopped replication. A voter
    // that has applied them all can serve at once.
    if (isLate && theirs >= ready) return true;
    // A worse node may just have handed over to this one.
    const isWorse = state.ranks.has(peer) && rankOf(state, peer) > rankOf(state, state.config.self);
    return own !== null && theirs - own > bound && (isLate || !isWorse);
  });
  const target = bestTarget(state, leader, sooner);
  if (target !== null) beginTransfer(state, leader, { target, transferId: null });
}
