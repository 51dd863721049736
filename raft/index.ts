export { checkRaftConfig, defaultRaftTimings, type RaftConfig } from './core/config.ts';
export { type Entry, EntryKind } from './core/entry.ts';
export type { MemberChange } from './core/member-changes.ts';
export {
  allMembers,
  isJoint,
  isWithoutState,
  type Member,
  type MemberAddress,
  type MemberKind,
  type Membership,
  memberKinds,
  membershipOfVoters,
  voterMember,
} from './core/membership.ts';
export type { SnapshotMeta } from './core/snapshot.ts';
export {
  type EntryId,
  type HardState,
  isNodeId,
  type LogIndex,
  logIndex,
  type NodeId,
  nodeId,
  type Role,
  type Term,
  term,
} from './core/types.ts';
export {
  MembershipRefusedError,
  MembershipUnsettledError,
  NotLeaderError,
  ShuttingDownError,
  TooManyInFlightError,
  TransferAbortedError,
  TransferringError,
} from './errors.ts';
export type { LogBatch, LogStore, LogStoreState } from './log-store.ts';
export { createRaftNode, RaftNode } from './node.ts';
export type { RaftNodeOptions } from './node-options.ts';
export type { PeerStatus, ProposalReceipt, Raft, RaftStatus } from './raft-api.ts';
export type { SnapshotOffer, SnapshotStore } from './snapshot-store.ts';
export { defaultTransportLimits, type TransportLimits } from './tcp/limits.ts';
export type { PeerLinkStatus } from './tcp/link-status.ts';
export type { PeerAddress } from './tcp/peer-link.ts';
export {
  TcpTransport,
  type TcpTransportOptions,
} from './tcp/tcp-transport.ts';
export type { Transport, TransportEvents, TransportMember } from './transport.ts';
