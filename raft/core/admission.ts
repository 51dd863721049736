import type { Disk } from './disk.ts';
import { type Member, namesDisks } from './membership.ts';
import { isQuorumHeard, mayChange, moveTo } from './membership-change.ts';
import type { LeaderState } from './role-state.ts';
import type { RaftState, ToldDisk } from './state.ts';
import type { NodeId } from './types.ts';

// Which disk is meant by a member's name stands in the log. A member that comes with another one,
// because its folder was emptied or its machine replaced, is a learner from then on, by a
// configuration that the others have to commit without it; once it is caught up it votes again. So
// no majority ever counts a promise that was lost with a disk.

/**
 * Writes down the disks that members came with, and takes the vote from those that lost theirs.
 */
export function admitDisks(state: RaftState, leader: LeaderState): void {
  if (state.config.disk === undefined || leader.transfer !== null) return;
  if (!mayChange(state, leader)) return;
  const { membership } = state.memberships.current;
  const { incoming } = membership;
  if (!namesDisks(membership) && !mayNameDisks(state, incoming)) return;
  const next = incoming.map((member) => withDisk(state, member));
  const isNews = next.some((member, place) => member !== incoming[place]);
  // The others must be able to commit it, and everything behind it, without those that lose their
  // vote.
  if (!isNews || !isQuorumHeard(state, leader, next)) return;
  for (const [id, told] of state.disks) {
    if (told.hasForgotten) state.disks.set(id, { ...told, hasForgotten: false });
  }
  moveTo(state, leader, next);
}

/**
 * A log from before disks had names gets them all at once, which raises its format. Every member
 * must have told its disk, because only then do all nodes run a release that knows of them. And the
 * operator must have ended the upgrade. Until then, a member that has lost its disk cannot vote.
 */
function mayNameDisks(state: RaftState, members: readonly Member[]): boolean {
  return !state.isUpgrading && members.every(({ id }) => diskOf(state, id) !== null);
}

function withDisk(state: RaftState, member: Member): Member {
  const told = diskOf(state, member.id);
  if (told === null || (member.disk === told.id && !told.hasForgotten)) return member;
  const isFirst = member.disk === undefined;
  const { kind } = member;
  if (kind === 'learner' || (isFirst && !told.isNew)) return { ...member, disk: told.id };
  return { ...member, kind: 'learner', promotion: kind, disk: told.id };
}

/** This node's own counts as it is: it could not lead otherwise. */
function diskOf(state: RaftState, id: NodeId): (Disk & Pick<ToldDisk, 'hasForgotten'>) | null {
  const { disk, self } = state.config;
  if (id !== self) return state.disks.get(id) ?? null;
  return disk === undefined ? null : { id: disk.id, isNew: false, hasForgotten: false };
}
