import type { Disk } from './disk.ts';
import { hasDiskIds, isVoting, type Member } from './membership.ts';
import { isQuorumActive, mayChange, moveTo } from './membership-change.ts';
import { progressOf } from './replication.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState } from './state.ts';
import type { NodeId } from './types.ts';

// The Raft configuration records the disk id of each member. If a member returns with another disk,
// because its directory was emptied or its machine replaced, the leader demotes it to a learner.
// The others must commit that configuration without it, and it votes again once it has caught up.
// So no majority ever relies on a vote or an entry that was lost with a disk.

/** Records the members' disk ids in the configuration, and demotes members that lost data. */
export function admitDisks(state: RaftState, leader: LeaderState): void {
  if (state.config.disk === undefined || leader.transfer !== null) return;
  const { membership } = state.memberships.current;
  const { incoming } = membership;
  // This runs at each tick, and nearly always ends here.
  if (incoming.every((member) => withDisk(state, leader, member) === member)) return;
  if (!mayChange(state, leader)) return;
  if (!hasDiskIds(membership) && !mayRecordDiskIds(state, leader, incoming)) return;
  const next = withDisks(state, leader, incoming);
  const changed = next.filter((member, position) => member !== incoming[position]);
  // The others must be able to commit this and all later entries without the demoted member.
  if (changed.length === 0 || !isQuorumActive(state, leader, next)) return;
  for (const { id } of changed) leader.oldCopies.delete(id);
  moveTo(state, leader, next);
}

/**
 * Demotes at most one voter. Its new disk counts among the outgoing voters, which is safe because a
 * majority of all the others meets every majority that may have elected a later leader. With two
 * demotions at once, a deposed leader of five nodes would need only one intact follower.
 */
function withDisks(
  state: RaftState,
  leader: LeaderState,
  members: readonly Member[],
): readonly Member[] {
  let demotions = 0;
  return members.map((member) => {
    const next = withDisk(state, leader, member);
    if (isVoting(next) === isVoting(member)) return next;
    demotions += 1;
    return demotions === 1 ? next : member;
  });
}

/**
 * A log that version 0.1.0a wrote has no disk ids. It gets them all at once, when every member has
 * reported its disk. Until then, a member that lost its disk cannot vote.
 */
function mayRecordDiskIds(
  state: RaftState,
  leader: LeaderState,
  members: readonly Member[],
): boolean {
  return members.every(({ id }) => diskOf(state, leader, id) !== null);
}

function withDisk(state: RaftState, leader: LeaderState, member: Member): Member {
  const reported = diskOf(state, leader, member.id);
  if (reported === null) return member;
  if (member.disk === reported.id && !leader.oldCopies.has(member.id)) return member;
  const isFirst = member.disk === undefined;
  const { kind } = member;
  if (kind === 'learner' || (isFirst && !state.hasForgotten(member.id)))
    return { ...member, disk: reported.id };
  return { ...member, kind: 'learner', promotion: kind, disk: reported.id };
}

/**
 * The disk of a member that this leader has heard from. An older report may name a disk whose
 * replacement another leader has admitted. The leader trusts its own disk, or it could not lead.
 */
function diskOf(state: RaftState, leader: LeaderState, id: NodeId): Disk | null {
  const { disk, self } = state.config;
  if (id === self) return disk ?? null;
  const reported = state.disks.get(id);
  if (reported === undefined) return null;
  const hasResponded = progressOf(leader, id).respondedAtTick !== null;
  return hasResponded || reported.reportedAtTick >= leader.sinceTick ? reported : null;
}
