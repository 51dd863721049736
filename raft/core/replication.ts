import { assertNever, fail } from '../../base/assert.ts';
import { unknownSizeShare } from './limits.ts';
import { isWithoutState, memberOf } from './membership.ts';
import type { Progress } from './progress.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import { type EntryId, type LogIndex, logIndex, type NodeId } from './types.ts';

// Log replication on the leader's side. Every append names the entry before it, so that a follower
// can detect a lost append.

export function progressOf(leader: LeaderState, peer: NodeId): Progress {
  const progress = leader.followers.get(peer);
  if (progress === undefined) fail(`a leader knows how far ${peer} is`);
  return progress;
}

/** Whether the peer has responded within an election timeout, with a disk that counts. */
export function isRecentlyActive(state: RaftState, leader: LeaderState, peer: NodeId): boolean {
  if (state.hasForgotten(peer)) return false;
  const respondedAtTick = leader.followers.get(peer)?.respondedAtTick ?? null;
  return respondedAtTick !== null && state.tick - respondedAtTick < state.config.electionTicksMin;
}

export function broadcastAppends(state: RaftState, leader: LeaderState): void {
  for (const peer of leader.followers.keys()) sendAppends(state, leader, peer);
}

/**
 * Sends new entries until the follower's window is full, or a single append while probing. The
 * leader writes its own log in parallel, and counts itself when that is done (Raft thesis §10.2.1).
 */
export function sendAppends(state: RaftState, leader: LeaderState, peer: NodeId): void {
  if (leader.isCutOff) return;
  const progress = progressOf(leader, peer);
  const { mode } = progress;
  switch (mode.kind) {
    case 'snapshot':
      return;
    case 'probe':
      if (progress.nextIndex < state.log.firstIndex) offerSnapshot(state, leader, peer);
      else if (!mode.isAsked) sendProbe(state, leader, peer);
      return;
    case 'replicate':
      if (progress.nextIndex < state.log.firstIndex) {
        offerSnapshot(state, leader, peer);
        return;
      }
      while (!mode.window.isFull && progress.nextIndex <= state.log.lastIndex) {
        if (mayHoldBack(state, leader, progress)) return;
        sendEntries(state, leader, peer);
      }
      return;
    default:
      assertNever(mode);
  }
}

/** Sends what `isThrifty` has held back, once it may wait no longer. */
export function sendHeldBack(state: RaftState, leader: LeaderState): void {
  if (state.config.isThrifty !== true) return;
  for (const [peer, { mode }] of leader.followers) {
    if (mode.kind === 'replicate') sendAppends(state, leader, peer);
  }
}

/**
 * Whether entries for a follower outside the last quorum may wait for the next tick. This is like a
 * slow link, so safety is not affected. If a follower of the quorum stalls, commits wait for the
 * next tick, and the first follower to respond then replaces it.
 */
function mayHoldBack(state: RaftState, leader: LeaderState, progress: Progress): boolean {
  if (state.config.isThrifty !== true || leader.transfer !== null) return false;
  if (progress.wasInQuorum || progress.sentAtTick !== state.tick) return false;
  // A full append gains nothing by waiting.
  return cutAppend(state, progress.nextIndex).lastIndex === state.log.lastIndex;
}

/**
 * Repeats the offer of a snapshot after an election timeout. The message may be lost, the fetch may
 * have failed, or there may be a newer snapshot.
 */
export function repeatOffers(state: RaftState, leader: LeaderState): void {
  for (const [peer, { mode }] of leader.followers) {
    if (mode.kind !== 'snapshot') continue;
    if (state.tick - mode.offeredAtTick >= state.config.electionTicksMin) {
      offerSnapshot(state, leader, peer);
    }
  }
}

/** Called when the entries that the follower needs next are compacted (Raft thesis §5.1). */
function offerSnapshot(state: RaftState, leader: LeaderState, peer: NodeId): void {
  const coversAtLeast = state.log.base.index;
  progressOf(leader, peer).offered({ coversAtLeast, tick: state.tick });
  const member = memberOf(state.memberships.current.membership, peer);
  const logBase = member !== null && isWithoutState(member) ? state.log.snapshot : null;
  state.emit({ kind: 'send-snapshot', to: peer, term: state.term, coversAtLeast, logBase });
}

/**
 * A heartbeat carries the commit index and the current round. It names the newest entry sent, so a
 * follower that missed an append responds with a conflict, and gets it again. If that entry is
 * compacted, it names the log's base, so that a follower that needs a snapshot responds too.
 */
export function sendHeartbeat(state: RaftState, leader: LeaderState, peer: NodeId): void {
  if (leader.isCutOff) return;
  const progress = progressOf(leader, peer);
  progress.sentCommitIndex = state.log.commitIndex;
  state.send(
    peer,
    {
      kind: 'append-request',
      term: state.term,
      previous: previousOf(state, progress),
      entries: [],
      commitIndex: state.log.commitIndex,
      readRound: leader.reads.opened,
    },
    'nothing',
  );
}

export function broadcastHeartbeats(state: RaftState, leader: LeaderState): void {
  leader.ticksSinceHeartbeat = 0;
  for (const peer of leader.followers.keys()) sendHeartbeat(state, leader, peer);
}

/**
 * Tells followers of commits that no append has carried yet. Once per tick: under load the next
 * append carries it anyway, and an idle cluster learns within a tick.
 */
export function broadcastCommitIndex(state: RaftState, leader: LeaderState): void {
  for (const [peer, progress] of leader.followers) {
    const hasAdvanced = progress.sentCommitIndex < state.log.commitIndex;
    if (hasAdvanced && progress.mode.kind === 'replicate') sendHeartbeat(state, leader, peer);
  }
}

/**
 * A read on this follower waits for `index`, a committed entry. Sends what `isThrifty` has held
 * back, and the commit index, now instead of at the next tick.
 */
export function bringUpTo(
  state: RaftState,
  leader: LeaderState,
  peer: NodeId,
  index: LogIndex,
): void {
  const progress = leader.followers.get(peer);
  if (progress?.mode.kind !== 'replicate') return;
  const canSend = progress.nextIndex >= state.log.firstIndex && !progress.mode.window.isFull;
  if (canSend && progress.nextIndex <= index) sendEntries(state, leader, peer);
  if (progress.sentCommitIndex < index) sendHeartbeat(state, leader, peer);
}

function previousOf({ log }: RaftState, progress: Progress): EntryId {
  return progress.previousIndex < log.base.index ? log.base : log.idAt(progress.previousIndex);
}

/**
 * A probe with entries, if there are any: when the logs agree, as they mostly do, no round trip is
 * lost.
 */
function sendProbe(state: RaftState, leader: LeaderState, peer: NodeId): void {
  const progress = progressOf(leader, peer);
  if (progress.nextIndex <= state.log.lastIndex) {
    sendEntries(state, leader, peer);
    return;
  }
  sendHeartbeat(state, leader, peer);
  progress.sent({ lastIndex: progress.previousIndex, bytes: 0 });
}

function sendEntries(state: RaftState, leader: LeaderState, peer: NodeId): void {
  const progress = progressOf(leader, peer);
  const firstIndex = progress.nextIndex;
  const { lastIndex, bytes } = cutAppend(state, firstIndex);
  progress.sentAtTick = state.tick;
  progress.sentCommitIndex = state.log.commitIndex;
  state.emit({
    kind: 'send-entries',
    to: peer,
    term: state.term,
    previous: state.log.idAt(progress.previousIndex),
    firstIndex,
    lastIndex,
    commitIndex: state.log.commitIndex,
    readRound: leader.reads.opened,
  });
  progress.sent({ lastIndex, bytes });
}

/** Finds the end of an append from `firstIndex`: within the limits, but at least one entry. */
function cutAppend(
  state: RaftState,
  firstIndex: LogIndex,
): { readonly lastIndex: LogIndex; readonly bytes: number } {
  const { appendEntriesMax, appendBytesMax } = state.config;
  const unknownBytes = Math.ceil(appendBytesMax / unknownSizeShare);
  const end = Math.min(firstIndex + appendEntriesMax - 1, state.log.lastIndex);
  let bytes = state.log.costAt(firstIndex, unknownBytes);
  let last: number = firstIndex;
  while (last < end) {
    const cost = state.log.costAt(last + 1, unknownBytes);
    if (bytes + cost > appendBytesMax) break;
    bytes += cost;
    last += 1;
  }
  return { lastIndex: logIndex(last), bytes };
}
