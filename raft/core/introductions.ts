import { beginCatchUp } from './catch-up.ts';
import { bootstrapIndex } from './membership-history.ts';
import type { Introduction } from './messages.ts';
import { Progress } from './progress.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import { logIndex, type NodeId } from './types.ts';

// Each node reports its disk id on every connection, and the transport lets no answer precede this
// introduction. A node keeps its node id when its disk is replaced, but loses its votes and log.

export function introduceTo(state: RaftState, peer: NodeId): void {
  const { disk } = state.config;
  if (disk === undefined) return;
  const oldest = state.memberships.at(bootstrapIndex);
  const introduction: Introduction = {
    kind: 'introduction',
    term: state.term,
    disk,
    incarnation: state.incarnation,
    persistedIndex: state.writes.persistedIndex,
    stage: state.bootstrapStage,
    mayVote: state.mayVote,
    firstMembership: oldest?.index === bootstrapIndex ? oldest.membership : null,
  };
  state.send(peer, introduction, 'hard-state');
}

/**
 * A node that may not vote yet repeats its introduction, because a message may be lost or the
 * leader may be new. It includes the leader even if it knows no members, as happens when a node
 * that was added later is emptied.
 */
export function tickIntroductions(state: RaftState): void {
  const { disk, electionTicksMin, bootstrapTicks } = state.config;
  const isDue = state.tick % electionTicksMin === 0 || state.tick === bootstrapTicks;
  if (disk === undefined || !isDue || state.mayVote) return;
  const { peers, leaderId } = state;
  for (const peer of peers) introduceTo(state, peer);
  if (leaderId !== null && !peers.includes(leaderId)) introduceTo(state, leaderId);
}

/** Only a node that may not vote yet gets a reply, so that the exchange ends. */
export function receiveIntroduction(state: RaftState, from: NodeId, message: Introduction): void {
  const { disk, incarnation, stage } = message;
  if (state.leader !== null) noticeLoss(state, state.leader, from, message);
  state.disks.set(from, { ...disk, incarnation, stage, reportedAtTick: state.tick });
  if (!message.mayVote && state.mayVote) introduceTo(state, from);
}

/** Compares an introduction with the one before it, and with what its sender has acknowledged. */
function noticeLoss(
  state: RaftState,
  leader: LeaderState,
  from: NodeId,
  { disk, incarnation, persistedIndex, term }: Introduction,
): void {
  const progress = leader.followers.get(from);
  if (progress === undefined) return;
  const before = state.disks.get(from);
  const isReplaced = before !== undefined && before.id !== disk.id;
  const { matchIndex } = progress;
  // A log of an earlier term may be long enough, and still lack this leader's entries.
  const isBehind = persistedIndex < matchIndex || (matchIndex > 0 && term < state.term);
  // A running process loses no entries, and its older introductions may arrive late.
  const hasLostEntries = isBehind && before?.incarnation !== incarnation;
  if (hasLostEntries && !isReplaced) leader.oldCopies.add(from);
  if (hasLostEntries || isReplaced) resetProgress(state, leader, from);
}

/** The follower has lost entries: discard its acknowledgements, and probe from the log's end. */
function resetProgress(state: RaftState, leader: LeaderState, peer: NodeId): void {
  leader.followers.set(peer, new Progress(state.config, logIndex(state.log.lastIndex + 1)));
  if (leader.catchUps.has(peer)) leader.catchUps.set(peer, beginCatchUp(state));
}
