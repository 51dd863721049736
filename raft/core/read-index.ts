import { allVoters, quorumReached } from './quorum.ts';
import { bringUpTo, broadcastHeartbeats, progressOf, sendHeartbeat } from './replication.ts';
import type { LeaderState, PendingRead } from './role-state.ts';
import type { RaftState } from './state.ts';
import type { LogIndex, NodeId } from './types.ts';

// Linearizable reads without a log entry (Raft thesis §6.4): leadership is confirmed by a round of
// heartbeats begun after the read arrived; the read then sees all that was committed by that time.

export function receiveRead(state: RaftState, readId: number): void {
  const { leader } = state;
  const read: PendingRead = { readId, asker: null };
  if (leader === null || state.isWitness || !leader.reads.add(read)) {
    state.emit({ kind: 'read-rejected', readId, leaderId: state.leaderId });
    return;
  }
  openRoundForWaiting(state, leader);
}

/**
 * The index of the leader's no-op once it is committed; always null on a witness. Until then a new
 * leader's commit index may be lower than its predecessor's, and a read would miss acknowledged
 * writes (Raft thesis §6.4 step 1; HAZARDS R8).
 */
export function readyIndex(state: RaftState, leader: LeaderState): LogIndex | null {
  return isOwnTermCommitted(state, leader) && !state.isWitness ? leader.noOpIndex : null;
}

export function isOwnTermCommitted(state: RaftState, leader: LeaderState): boolean {
  return state.log.commitIndex >= leader.noOpIndex;
}

/** Opens a round with the fastest quorum, if reads wait and no round with reads is under way. */
export function openRoundForWaiting(state: RaftState, leader: LeaderState): void {
  if (!leader.reads.hasWaiting || leader.reads.hasReadsUnderWay) return;
  if (readyIndex(state, leader) === null) return;
  openRound(state, leader, leader.quick.followersOf(state.voters, state.config.self));
}

/**
 * Sends a round of heartbeats to these followers, or to all if null. Waiting reads join it. It also
 * confirms the reads of earlier rounds that were lost, and renews the lease.
 */
export function openRound(
  state: RaftState,
  leader: LeaderState,
  followers: readonly NodeId[] | null = null,
): void {
  const isReady = readyIndex(state, leader) !== null;
  leader.reads.open(isReady ? state.log.commitIndex : null);
  if (followers === null) {
    leader.quick.askedAll(leader.reads.opened);
    broadcastHeartbeats(state, leader);
  } else {
    leader.quick.askedAlone(state.tick);
    for (const follower of followers) sendHeartbeat(state, leader, follower);
  }
  confirmRounds(state, leader);
}

/** Reads do not wait for a follower that is slow. */
export function tickRounds(state: RaftState, leader: LeaderState): void {
  if (leader.reads.hasReadsUnderWay && leader.quick.isLate(state.tick)) askAll(state, leader);
}

/** Reads do not wait for a follower whose connection was lost. */
export function followerUnreachable(state: RaftState, leader: LeaderState, follower: NodeId): void {
  if (leader.quick.lost(follower) && leader.reads.hasReadsUnderWay) askAll(state, leader);
}

function askAll(state: RaftState, leader: LeaderState): void {
  leader.quick.forget();
  openRound(state, leader);
}

/** Answers the reads of every round that a quorum has echoed. The leader counts itself. */
export function confirmRounds(state: RaftState, leader: LeaderState): void {
  const { self } = state.config;
  const echoed = (voter: NodeId): number =>
    state.hasForgotten(voter) ? 0 : progressOf(leader, voter).readRound;
  const round = quorumReached(state.voters, (voter: NodeId) =>
    voter === self ? leader.reads.opened : echoed(voter),
  );
  leader.quick.confirmed(round, (asked) =>
    allVoters(state.voters).filter((voter) => voter !== self && echoed(voter) >= asked),
  );
  for (const { reads, index } of leader.reads.confirm(round)) {
    for (const read of reads) {
      if (read.asker !== null && index !== null) bringUpTo(state, leader, read.asker.id, index);
      answer(state, read, index);
    }
  }
  openRoundForWaiting(state, leader);
}

/** Rejects all pending reads when leadership is lost. */
export function rejectReads(state: RaftState, leader: LeaderState): void {
  for (const read of leader.reads.drain()) answer(state, read, null);
}

/** Answers a read; a null index rejects it. A peer gets the rejection too, to save it a timeout. */
export function answer(state: RaftState, read: PendingRead, index: LogIndex | null): void {
  const { readId, asker } = read;
  if (asker !== null) {
    const { id, incarnation } = asker;
    const { term } = state;
    const response = { kind: 'read-index-response', term, readId, incarnation, index } as const;
    state.send(id, response, 'hard-state');
  } else if (index !== null) {
    state.emit({ kind: 'read-ready', readId, index });
  } else {
    state.emit({ kind: 'read-rejected', readId, leaderId: state.leaderId });
  }
}
