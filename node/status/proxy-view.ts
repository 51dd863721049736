import type { RoleState } from '../../mysql-bridge/role/core/role-types.ts';
import type { ProxyTarget, ProxyView } from '../../proxy/proxy-api.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { MemberConfig } from '../config/config-schema.ts';

/**
 * Where this node's two ports lead, given the state of Raft and of the bridge. Pure. The read-write
 * port leads to the local primary, or else to the leader. The read-only port leads to the local
 * MySQL while it is a replica, or else to a connected follower that is not a witness. A removed
 * node serves neither, because its data is stale and it no longer learns who leads. Null means that
 * no node can serve now, and new sessions wait.
 */
export function proxyView(facts: {
  readonly self: string;
  readonly members: readonly MemberConfig[];
  readonly mysqlPort: number;
  readonly raft: RaftStatus;
  readonly role: RoleState;
  /** Why the cluster accepts no writes, if it does not. */
  readonly reason?: string | null;
}): ProxyView {
  const { reason = null } = facts;
  const targets = { readWrite: readWriteTarget(facts), readOnly: readOnlyTarget(facts) };
  return reason === null ? targets : { ...targets, reason };
}

type Facts = Parameters<typeof proxyView>[0];

function readWriteTarget({ self, members, mysqlPort, raft, role }: Facts): ProxyTarget | null {
  switch (role.kind) {
    case 'primary':
    case 'quiescing':
    case 'handing-over':
    case 'resuming':
      return { kind: 'local', port: mysqlPort };
    default:
      break;
  }
  if (raft.isRemoved) return { kind: 'removed' };
  const leader = members.find((member) => member.id === raft.leaderId && member.id !== self);
  const peer = raft.peers.find(({ id }) => id === leader?.id);
  // A witness leads only until it has transferred leadership.
  if (leader === undefined || peer === undefined || peer.kind === 'witness') return null;
  return { kind: 'remote', nodeId: peer.id, host: leader.host, port: leader.forwardReadWritePort };
}

function readOnlyTarget({ members, mysqlPort, raft, role }: Facts): ProxyTarget | null {
  if (raft.isRemoved) return { kind: 'removed' };
  // A server that is catching up for promotion takes no readers, whose locks would block its
  // applier.
  if (role.kind === 'replica') return { kind: 'local', port: mysqlPort };
  const peers = raft.peers.filter(
    ({ id, kind, isConnected }) => isConnected && kind !== 'witness' && id !== raft.leaderId,
  );
  // A learner that was just added has no server yet, or one that begins with the first transaction
  // of the log.
  const peer = peers.find(({ kind }) => kind === 'voter') ?? peers[0];
  const member = members.find(({ id }) => id === peer?.id);
  if (peer === undefined || member === undefined) return null;
  return { kind: 'remote', nodeId: peer.id, host: member.host, port: member.forwardReadOnlyPort };
}
