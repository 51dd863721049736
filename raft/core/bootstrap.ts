import type { DiskId } from './disk.ts';
import { EntryKind } from './entry.ts';
import { introduceTo } from './introductions.ts';
import { type Membership, memberOf } from './membership.ts';
import { encodeMembership } from './membership-codec.ts';
import { bootstrapIndex } from './membership-history.ts';
import type { RaftState } from './state.ts';
import { type NodeId, term } from './types.ts';

// A cluster is bootstrapped once, when every initial member has reported an empty disk. All of them
// then write the same first entry, which lists the members with their disk ids. From there on the
// log defines the membership. A node that later arrives with an empty disk waits to be admitted
// (`admission.ts`).

const firstTerm = term(1);

/** Whether this initial member has a new, empty log, and was not told that it is removed. */
function awaitsBootstrap(state: RaftState): boolean {
  const { disk, initialMembers } = state.config;
  const isNew = disk?.isNew === true && initialMembers.length > 0;
  return isNew && state.log.lastIndex === 0 && !state.hasRemovalNotice;
}

/** Bootstraps once all initial members are ready. A single node has nobody to wait for. */
export function tickBootstrap(state: RaftState): void {
  if (!awaitsBootstrap(state) || state.bootstrapStage !== 'ready') return;
  if (state.config.needsBootstrapPermit === true && !state.hasBootstrapPermit) return;
  const membership = firstMembership(state);
  if (membership !== null) bootstrap(state, membership);
}

/**
 * Adopts the first entry of a member that has already bootstrapped. That member saw all disks empty
 * before this node did. Its entry is equally valid if it lists this node's disk id.
 */
export function adoptBootstrap(state: RaftState, first: Membership): void {
  const { disk, self } = state.config;
  if (awaitsBootstrap(state) && memberOf(first, self)?.disk === disk?.id) bootstrap(state, first);
}

/** See `MemberView.waitsFor`. */
export function waitsFor(state: RaftState): readonly NodeId[] | null {
  if (state.mayVote) return null;
  if (!awaitsBootstrap(state) || state.bootstrapStage === 'born') return nobody;
  if (state.config.needsBootstrapPermit === true) return nobody;
  return state.peers.filter((peer) => !state.disks.has(peer));
}

const nobody: readonly NodeId[] = [];

/**
 * The first configuration, or null while a disk is unknown or not empty. It must be identical on
 * all nodes, so it omits addresses, which each node may have configured differently.
 */
function firstMembership(state: RaftState): Membership | null {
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
  const reported = state.disks.get(id);
  return reported?.stage === 'ready' ? reported.id : undefined;
}

function bootstrap(state: RaftState, membership: Membership): void {
  if (state.term < firstTerm) state.setHardState({ term: firstTerm, votedFor: null });
  const payload = encodeMembership(membership);
  state.append([{ term: firstTerm, index: bootstrapIndex, kind: EntryKind.membership, payload }]);
  for (const peer of state.peers) introduceTo(state, peer);
}
