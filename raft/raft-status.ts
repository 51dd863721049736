import type { MachineStatus, MemberView, PeerProgress } from './core/status.ts';
import type { NodeId } from './core/types.ts';
import type { RaftStatus } from './raft-api.ts';

/** Combines the state machine's status with the state of the connections. */
export function raftStatusOf(machine: MachineStatus, connected: ReadonlySet<NodeId>): RaftStatus {
  const status = {
    id: machine.id,
    role: machine.role,
    term: machine.term,
    incarnation: machine.incarnation,
    leaderId: machine.leaderId,
    firstIndex: machine.firstIndex,
    lastIndex: machine.lastIndex,
    persistedIndex: machine.persistedIndex,
    commitIndex: machine.commitIndex,
    appliedIndex: machine.appliedIndex,
    leaderReadyIndex: machine.leaderReadyIndex,
    isTailDecided: machine.isTailDecided,
    isTransferring: machine.isTransferring,
    installingIndex: machine.installingIndex,
    peers: machine.peers.map((peer) => ({
      id: peer.id,
      kind: peer.kind,
      isCaughtUp: peer.isCaughtUp,
      matchIndex: peer.matchIndex,
      appliedIndex: peer.appliedIndex,
      trustedIncarnation: peer.trustedIncarnation,
      isConnected: connected.has(peer.id),
    })),
    membership: machine.membership,
    membershipIndex: machine.membershipIndex,
    memberKind: machine.memberKind,
    waitsFor: machine.waitsFor,
    isRemoved: machine.isRemoved,
  };
  return machine.overload === null ? status : { ...status, overload: machine.overload };
}

/** Whether `status` is still current. Most steps change nothing in it, and need no new object. */
export function isStatusOf(
  status: RaftStatus,
  machine: MachineStatus,
  connected: ReadonlySet<NodeId>,
): boolean {
  return (
    isSameView(machine, status) &&
    machine.membershipIndex === status.membershipIndex &&
    machine.overload?.stalls === status.overload?.stalls &&
    machine.overload?.extraTicks === status.overload?.extraTicks &&
    machine.peers.every((peer, position) => {
      const known = status.peers[position];
      return isSameProgress(peer, known) && known?.isConnected === connected.has(peer.id);
    })
  );
}

export function isSameStatus(left: RaftStatus, right: RaftStatus): boolean {
  return (
    left === right ||
    (isSameView(left, right) &&
      left.peers.every((peer, position) => {
        const other = right.peers[position];
        return isSameProgress(peer, other) && peer.isConnected === other?.isConnected;
      }))
  );
}

/** Compares everything except the details of each peer. */
function isSameView(left: MemberView, right: MemberView): boolean {
  return (
    left.role === right.role &&
    left.term === right.term &&
    left.incarnation === right.incarnation &&
    left.leaderId === right.leaderId &&
    left.firstIndex === right.firstIndex &&
    left.lastIndex === right.lastIndex &&
    left.persistedIndex === right.persistedIndex &&
    left.commitIndex === right.commitIndex &&
    left.appliedIndex === right.appliedIndex &&
    left.leaderReadyIndex === right.leaderReadyIndex &&
    left.isTailDecided === right.isTailDecided &&
    left.isTransferring === right.isTransferring &&
    left.installingIndex === right.installingIndex &&
    left.membership === right.membership &&
    left.memberKind === right.memberKind &&
    (left.waitsFor === right.waitsFor || String(left.waitsFor) === String(right.waitsFor)) &&
    left.isRemoved === right.isRemoved &&
    left.peers.length === right.peers.length
  );
}

function isSameProgress(left: PeerProgress, right: PeerProgress | undefined): boolean {
  return (
    left.id === right?.id &&
    left.kind === right.kind &&
    left.isCaughtUp === right.isCaughtUp &&
    left.trustedIncarnation === right.trustedIncarnation &&
    left.matchIndex === right.matchIndex &&
    left.appliedIndex === right.appliedIndex
  );
}
