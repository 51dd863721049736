import { measureCatchUp } from './catch-up.ts';
import { continueTransfer } from './leadership-transfer.ts';
import { advanceMembership } from './membership-change.ts';
import type { AppendResponse } from './messages.ts';
import type { Progress } from './progress.ts';
import { quorumReached } from './quorum.ts';
import { confirmRounds, openRoundForWaiting } from './read-index.ts';
import { progressOf, sendAppends } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import { becomeFollower } from './roles.ts';
import type { RaftState } from './state.ts';
import { type LogIndex, logIndex, type NodeId } from './types.ts';

/** The leader's handling of an AppendEntries response. */
export function receiveAppendResponse(
  state: RaftState,
  from: NodeId,
  message: AppendResponse,
): void {
  if (message.term < state.term) return;
  if (message.term > state.term) {
    becomeFollower(state, { term: message.term, leaderId: null });
    return;
  }
  const { leader } = state;
  if (leader === null) return;
  if (!isPossible(state, leader, message)) {
    state.refusedMessages += 1;
    return;
  }
  const progress = progressOf(leader, from);
  const { readRound, appliedIndex } = message;
  progress.responded({ tick: state.tick, readRound, appliedIndex });
  if (message.result.kind === 'matched') progress.matched(message.result.matchIndex);
  else backUp(state, progress, message.result);
  measureCatchUp(state, leader, from);
  if (leader.reads.confirmed < leader.reads.opened) confirmRounds(state, leader);
  advanceCommit(state, leader);
  sendAppends(state, leader, from);
  if (leader.transfer?.target === from) continueTransfer(state, leader);
}

/**
 * Commits the entries that are durable on a quorum, in which the leader counts with its persisted
 * index. Only an entry of the current term is committed by counting, and it commits all earlier
 * ones (Raft thesis §3.6.2, figure 3.7; HAZARDS R10).
 */
export function advanceCommit(state: RaftState, leader: LeaderState): void {
  const { self } = state.config;
  const reached = logIndex(
    quorumReached(state.voters, (voter) =>
      voter === self ? state.writes.persistedIndex : countedIndex(state, leader, voter),
    ),
  );
  if (reached <= state.log.commitIndex || state.log.termAt(reached) !== state.term) return;
  state.commitTo(reached);
  leader.uncommitted.commitTo(reached);
  for (const progress of leader.followers.values())
    progress.wasInQuorum = progress.matchIndex >= reached;
  openRoundForWaiting(state, leader);
  advanceMembership(state, leader);
}

function countedIndex(state: RaftState, leader: LeaderState, voter: NodeId): LogIndex {
  return state.hasForgotten(voter) ? logIndex(0) : progressOf(leader, voter).matchIndex;
}

/** Moves back to the newest entry that both logs may share, skipping whole terms on each side. */
function backUp(
  state: RaftState,
  progress: Progress,
  result: Extract<AppendResponse['result'], { kind: 'conflict' }>,
): void {
  if (!progress.isConflictCurrent(result.previousIndex)) return;
  const agreedAtMost = Math.min(result.conflict.index, result.previousIndex - 1);
  const agreed = state.log.newestWithin(logIndex(agreedAtMost), result.conflict.term);
  // If the logs can agree only in the compacted part, the follower needs a snapshot.
  const beforeBase = Math.min(state.log.base.index, result.previousIndex) - 1;
  progress.backUpTo(agreed?.index ?? logIndex(beforeBase));
}

/** No correct follower acknowledges entries past the log's end, or a round that was not opened. */
function isPossible(state: RaftState, leader: LeaderState, message: AppendResponse): boolean {
  if (message.readRound > leader.reads.opened) return false;
  const { result } = message;
  return result.kind === 'conflict' || result.matchIndex <= state.log.lastIndex;
}
