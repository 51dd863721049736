import { messageOf } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import type { Logger } from '../../base/logger.ts';
import type { StateFile } from '../../base/state-file.ts';
import type { PeerLogs } from '../../log-store/peer-logs.ts';
import type { ReadMeter } from '../../mysql-bridge/server/disk/read-meter.ts';
import type { Member } from '../../raft/core/membership.ts';
import { isJoint, memberOf } from '../../raft/core/membership.ts';
import type { NodeId } from '../../raft/core/types.ts';
import {
  defaultRaftTimings,
  nodeId,
  type TcpTransportOptions,
  voterMember,
} from '../../raft/index.ts';
import type { LogOrigin } from '../../raft/origin/log-origin.ts';
import { readOriginRecord } from '../../raft/origin/origin-file.ts';
import { foreignLog, OriginGuard } from '../../raft/origin/origin-guard.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { RaftObserver } from '../../raft/raft-observer.ts';
import type { SnapshotStore } from '../../raft/snapshot-store.ts';
import { logOfMember } from '../cluster/member-logs.ts';
import { withoutOutsiders } from '../cluster/outsiders.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { clusterFingerprint, initialMembersFingerprint } from '../config/config.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import { isWitness, ownMember } from '../config/own-member.ts';
import { dataPath } from '../directory/layout.ts';
import { type AdminCredentials, peerAccess } from '../identity/admin-access.ts';
import { linkSecurity, type NodeCredentials } from '../identity/node-credentials.ts';
import type { Lifetime } from '../lifetime.ts';
import type { MemberBook } from '../member-book.ts';
import type { NodeLogStore, NodeRaft, NodeTransport, World } from '../world.ts';

/**
 * How long a new node listens before it bootstraps a cluster. Peers dial at least once a second.
 */
const bootstrapWaitMs = 2000;

export interface RaftWiring {
  readonly config: NodeConfig;
  readonly world: World;
  readonly logger: Logger;
  readonly onFatal: (error: unknown) => void;
  readonly book: MemberBook;
  readonly lifetime: Lifetime;
  /** Returns this node's current certificate for other nodes. */
  readonly credentials: () => NodeCredentials;
  readonly peerLogs: PeerLogs;
  readonly ownReads: ReadMeter;
  /** See `OriginGuardOptions.foreignPeers`. */
  readonly foreignPeers: Set<NodeId>;
}

/** A node's log, and what it has recorded about the log's origin. */
export interface OpenedLog {
  readonly store: NodeLogStore;
  readonly originFile: StateFile;
  readonly origin: LogOrigin | null;
}

/** Raft and its connections to the other members. */
export interface Consensus {
  readonly raft: NodeRaft;
  readonly store: NodeLogStore;
  readonly transport: NodeTransport;
  /** Whether a member was removed from the cluster, as far as this node knows. */
  readonly hasLeft: (id: string) => boolean;
}

export function raftWiring(
  { world, logger, onFatal }: Pick<RaftWiring, 'world' | 'logger' | 'onFatal'>,
  shell: Pick<RaftWiring, 'config' | 'book' | 'lifetime' | 'foreignPeers' | 'ownReads'> & {
    readonly certificates: AdminCredentials;
  },
): RaftWiring {
  const { config, book, lifetime, foreignPeers, ownReads } = shell;
  // The log opens before the control plane exists, so it has a link of its own.
  const link = world.createClusterLink(peerAccess(config, shell.certificates));
  const toMembers = withoutOutsiders(link, (id) => foreignPeers.has(nodeId(id)));
  const peerLogs: PeerLogs = () =>
    config.members.filter(({ id }) => id !== config.node).map((one) => logOfMember(one, toMembers));
  return {
    config,
    world,
    logger,
    onFatal,
    book,
    lifetime,
    credentials: () => shell.certificates.credentials,
    peerLogs,
    foreignPeers,
    ownReads,
  };
}

/** The members as the settings name them. */
export function listedMembers({ members, witnesses }: NodeConfig): readonly Member[] {
  return members.map(({ id, host, raftPort: port }) => ({
    ...voterMember(nodeId(id), { host, port }),
    ...(witnesses.includes(id) && { kind: 'witness' as const }),
  }));
}

/** Opens the Raft log for the lifetime of the node. Rejects with FatalError. */
export async function openLog(wiring: RaftWiring): Promise<OpenedLog> {
  const { config, world, logger, lifetime, onFatal, foreignPeers } = wiring;
  const options = {
    directory: dataPath(config.dataDirectory, 'log'),
    clusterId: config.clusterId,
    nodeId: nodeId(config.node),
    logger,
    clock: world.clock,
    peers: wiring.peerLogs,
    onFailure: onFatal,
  };
  const originFile = world.stateFile(dataPath(config.dataDirectory, 'origin'));
  // Without the record, the disks that the log names still show its origin.
  const record = await readOriginRecord(originFile).catch((thrown: unknown) => {
    logger.warn('origin-not-kept', { path: originFile.path, reason: messageOf(thrown) });
    return null;
  });
  // Opening the log may repair entries with the copies of peers.
  for (const id of record?.foreignPeers ?? []) foreignPeers.add(id);
  const store = lifetime.own(await world.openLogStore(options, config));
  const isOfThisLog = record?.disk === store.disk.id && store.opened.lastIndex > 0;
  if (!isOfThisLog) foreignPeers.clear();
  return { store, originFile, origin: isOfThisLog ? record.origin : null };
}

/** The peers that refuse this node or have moved. */
export function linkStatus(
  transport: NodeTransport,
): Required<Pick<NodeStatus, 'refusals'>> & Pick<NodeStatus, 'movedPeers'> {
  const movedPeers = transport.peers.flatMap(({ id, movedTo }) =>
    movedTo === undefined ? [] : [{ id, address: addressText(movedTo.host, movedTo.port) }],
  );
  return {
    ...(movedPeers.length > 0 && { movedPeers }),
    // Another history is reported with the peer, because no setting of this node causes it.
    refusals: transport.peers.flatMap(({ id, lastRefusal }) =>
      lastRefusal === null || lastRefusal.includes(foreignLog.reason)
        ? []
        : [{ by: id, reason: lastRefusal.replace('refused: ', '') }],
    ),
  };
}

/** Builds Raft on this log. The caller opens it; it is closed with the node. */
export function buildRaft(
  log: OpenedLog,
  wiring: RaftWiring,
  extras: { readonly observer?: RaftObserver; readonly snapshots?: SnapshotStore } = {},
): Consensus {
  const { config, world, logger, onFatal } = wiring;
  const { clock } = world;
  const { store } = log;
  const { tickMs, ...timings } = config.timings;
  const origins: OriginGuard = new OriginGuard({
    file: log.originFile,
    disk: store.disk,
    recorded: log.origin,
    foreignPeers: wiring.foreignPeers,
    status: () => raft.status,
    reconnect: (peer) => transport.reconnect(peer),
    onBarred: (isBarred) => raft.setBarred(isBarred),
    logger,
  });
  wiring.lifetime.own(origins);
  const transport: NodeTransport = buildTransport(wiring, {
    origins,
    hasLeft: (id) => hasLeft(raft.status, id),
  });
  const raft: NodeRaft = world.createRaft({
    config: {
      ...defaultRaftTimings,
      ...timings,
      isThrifty: config.thrifty,
      isLeaseOn: config.reads === 'lease',
      self: nodeId(config.node),
      disk: store.disk,
      bootstrapTicks: Math.ceil(bootstrapWaitMs / tickMs),
      needsBootstrapPermit: config.membership === 'declared',
      initialMembers: config.newcomer ? [] : listedMembers(config),
      isStateless: isWitness(config),
    },
    store,
    transport,
    random: world.random('elections'),
    clock,
    logger,
    onFatal,
    ...extras,
    wasDiskBusy: () => wiring.ownReads.wasBusy(),
    tickMs,
  });
  wiring.lifetime.own(raft);
  origins.follow(raft.status);
  raft.onChange((status) => origins.follow(status));
  wiring.book.follow(raft, transport);
  const isRemoved = (id: string): boolean => hasLeft(raft.status, nodeId(id));
  return { raft, store, transport, hasLeft: isRemoved };
}

function buildTransport(
  wiring: RaftWiring,
  checks: Required<Pick<TcpTransportOptions, 'hasLeft' | 'origins'>>,
): NodeTransport {
  const { config, world, credentials, logger } = wiring;
  const self = ownMember(config);
  return world.createTransport({
    ...checks,
    self: nodeId(config.node),
    listen: { host: config.listen.host, port: self.raftPort },
    peers: config.members
      .filter((member) => member.id !== config.node)
      .map((member) => ({ id: nodeId(member.id), host: member.host, port: member.raftPort })),
    clusterId: config.clusterId,
    fingerprint: clusterFingerprint(config),
    initialMembers: initialMembersFingerprint(config),
    security: linkSecurity(credentials),
    advertise: { host: self.host, port: self.raftPort },
    logger,
    random: world.random('dials'),
    clock: world.clock,
  });
}

/** The nodes whose forwarded sessions the proxy must refuse. */
export function removedNodes(
  { members }: Pick<NodeConfig, 'members'>,
  { status }: Pick<NodeRaft, 'status'>,
): readonly NodeId[] {
  return members.map(({ id }) => nodeId(id)).filter((id) => hasLeft(status, id));
}

/**
 * Whether a committed configuration excludes this node. A removed leader counts until it has handed
 * over.
 */
export function hasLeft(
  status: Pick<RaftStatus, 'membership' | 'membershipIndex' | 'commitIndex' | 'leaderId'>,
  id: NodeId,
): boolean {
  const { membership, membershipIndex, commitIndex, leaderId } = status;
  // The initial configuration, at index 0, removes no node.
  const isSettled = membershipIndex > 0 && membershipIndex <= commitIndex && !isJoint(membership);
  return isSettled && memberOf(membership, id) === null && leaderId !== id;
}
