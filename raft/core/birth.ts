import type { DiskId } from './disk.ts';
import { EntryKind } from './entry.ts';
import { introduceTo } from './introductions.ts';
import { type Membership, memberOf } from './membership.ts';
import { encodeMembership } from './membership-codec.ts';
import { birthIndex } from './membership-history.ts';
import type { RaftState } from './state.ts';
import { type NodeId, term } from './types.ts';

// A cluster is born once: when each member of the settings has said that its disk is empty. All of
// them then write the same first entry, the members with their disks, and from there on the log
// says who belongs to the cluster. A node that comes with an empty disk to a cluster that was born
// waits to be admitted (`admission.ts`).

const firstTerm = term(1);

/** This disk never held anything of a cluster, nor was told of one. */
function isUnborn(state: RaftState): boolean {
  const { disk, initialMembers } = state.config;
  const isNew = disk?.isNew === true && initialMembers.length > 0;
  return isNew && state.log.lastIndex === 0 && !state.isToldRemoved;
}

/** Also for who is alone, and has nobody to wait for. */
export function tickBirth(state: RaftState): void {
  if (!isUnborn(state) || state.birthStage !== 'ready') return;
  if (state.config.needsBootstrapPermit === true && !state.hasBootstrapPermit) return;
  const membership = membersAtBirth(state);
  if (membership !== null) beBorn(state, membership);
}

/**
 * Another member saw all others empty, this one among them, when not all of them had told this one.
 * Its word is as good: it names this very disk.
 */
export function hearOfBirth(state: RaftState, birth: Membership): void {
  const { disk, self } = state.config;
  if (isUnborn(state) && memberOf(birth, self)?.disk === disk?.id) beBorn(state, birth);
}

/** See `MemberView.waitsFor`. */
export function waitsFor(state: RaftState): readonly NodeId[] | null {
  if (state.hasStanding) return null;
  if (!isUnborn(state) || state.birthStage === 'born') return nobody;
  if (state.config.needsBootstrapPermit === true) return nobody;
  return state.peers.filter((peer) => !state.disks.has(peer));
}

const nobody: readonly NodeId[] = [];

/**
 * Null while a disk is unknown or not empty. Equal on all nodes, to the byte: addresses are each
 * node's own business.
 */
function membersAtBirth(state: RaftState): Membership | null {
  const { initialMembers } = state.config;
  const incoming = initialMembers.flatMap((member) => {
    const disk = readyDisk(state, member.id);
    return disk === undefined ? [] : [{ ...member, address: null, disk }];
  });
  return incoming.length === initialMembers.length ? { incoming, outgoing: [] } : null;
}

function readyDisk(state: RaftState, id: NodeId): DiskId | undefined {
  const { disk, self } = state.config;
  if (id === self) return disk?.id;
  const told = state.disks.get(id);
  return told?.stage === 'ready' ? told.id : undefined;
}

function beBorn(state: RaftState, membership: Membership): void {
  if (state.term < firstTerm) state.setHardState({ term: firstTerm, votedFor: null });
  const payload = encodeMembership(membership);
  state.append([{ term: firstTerm, index: birthIndex, kind: EntryKind.membership, payload }]);
  for (const peer of state.peers) introduceTo(state, peer);
}
