import type { Disk } from './disk.ts';
import { hasDiskIds, type Member } from './membership.ts';
import { isQuorumActive, mayChange, moveTo } from './membership-change.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState, ReportedDisk } from './state.ts';
import type { NodeId } from './types.ts';

// The Raft configuration records the disk id of each member. If a member returns with another disk,
// because its directory was emptied or its machine replaced, the leader demotes it to a learner.
// The others must commit that configuration without it, and it votes again once it has caught up.
// So no majority ever relies on a vote or an entry that was lost with a disk.

/** Records the members' disk ids in the configuration, and demotes members that lost data. */
export function admitDisks(state: RaftState, leader: LeaderState): void {
  if (state.config.disk === undefined || leader.transfer !== null) return;
  if (!mayChange(state, leader)) return;
  const { membership } = state.memberships.current;
  const { incoming } = membership;
  if (!hasDiskIds(membership) && !mayRecordDiskIds(state, incoming)) return;
  const next = incoming.map((member) => withDisk(state, member));
  const hasChanged = next.some((member, position) => member !== incoming[position]);
  // The others must be able to commit this and all later entries without the demoted members.
  if (!hasChanged || !isQuorumActive(state, leader, next)) return;
  for (const [id, reported] of state.disks) {
    if (reported.hasForgotten) state.disks.set(id, { ...reported, hasForgotten: false });
  }
  moveTo(state, leader, next);
}

/**
 * Version 0.1.0a recorded no disk ids. Its log gets them all at once, which raises the format.
 * Every member must have reported its disk, which proves that it runs a newer version, and the
 * operator must have finished the upgrade. Until then, a member that lost its disk cannot vote.
 */
function mayRecordDiskIds(state: RaftState, members: readonly Member[]): boolean {
  return !state.isUpgrading && members.every(({ id }) => diskOf(state, id) !== null);
}

function withDisk(state: RaftState, member: Member): Member {
  const reported = diskOf(state, member.id);
  if (reported === null || (member.disk === reported.id && !reported.hasForgotten)) return member;
  const isFirst = member.disk === undefined;
  const { kind } = member;
  if (kind === 'learner' || (isFirst && !reported.isNew)) return { ...member, disk: reported.id };
  return { ...member, kind: 'learner', promotion: kind, disk: reported.id };
}

/** The disk that a member has reported. The leader trusts its own, or it could not lead. */
function diskOf(state: RaftState, id: NodeId): (Disk & Pick<ReportedDisk, 'hasForgotten'>) | null {
  const { disk, self } = state.config;
  if (id !== self) return state.disks.get(id) ?? null;
  return disk === undefined ? null : { id: disk.id, isNew: false, hasForgotten: false };
}
