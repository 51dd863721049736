import { join } from 'node:path';
import { assert } from '../../base/assert.ts';
import type { Logger } from '../../base/logger.ts';
import type { NodeStatus } from '../../cluster/status/node-status.ts';
import type { ProxyView } from '../../proxy/proxy-api.ts';
import type { Member } from '../../raft/core/membership.ts';
import { isJoint, memberOf } from '../../raft/core/membership.ts';
import type { NodeId } from '../../raft/core/types.ts';
import {
  defaultRaftTimings,
  nodeId,
  type RequireTlsReport,
  voterMember,
} from '../../raft/index.ts';
import type { RaftStatus } from '../../raft/raft-api.ts';
import type { RaftObserver } from '../../raft/raft-observer.ts';
import type { SnapshotStore } from '../../raft/snapshot-store.ts';
import type { LinkSecurity } from '../../raft/tcp/link-security.ts';
import { clusterFingerprint, initialMembersFingerprint } from '../config/config.ts';
import type { MemberConfig, NodeConfig } from '../config/config-schema.ts';
import {
  acceptOptions,
  dialOptions,
  type NodeCredentials,
  nodeOf,
} from '../identity/node-credentials.ts';
import { PlainLinks } from '../identity/plain-links.ts';
import type { NodeLogStore, NodeRaft, NodeTransport, World } from '../world.ts';

/** Other nodes dial each second at the latest. */
const birthMs = 2000;

export interface RaftWiring {
  readonly config: NodeConfig;
  readonly world: World;
  readonly logger: Logger;
  readonly onFatal: (error: unknown) => void;
  readonly observer?: RaftObserver;
  readonly snapshots?: SnapshotStore;
  /** What this node shows to the others now; without it, it speaks to them without TLS. */
  readonly credentials?: (() => NodeCredentials) | null;
}

/** This node among the members that its settings name. */
export function ownMember(config: NodeConfig): MemberConfig {
  const self = config.members.find((member) => member.id === config.node);
  assert(self !== undefined, 'the configuration names this node');
  return self;
}

export function isWitness({ node, witnesses }: Pick<NodeConfig, 'node' | 'witnesses'>): boolean {
  return witnesses.includes(node);
}

/** The members as the settings name them. */
export function listedMembers({ members, witnesses }: NodeConfig): readonly Member[] {
  return members.map(({ id, host, raftPort: port }) => ({
    ...voterMember(nodeId(id), { host, port }),
    ...(witnesses.includes(id) && { kind: 'witness' as const }),
  }));
}

/** Rejects with FatalError. */
export function openLog({
  config,
  world,
  logger,
  onFatal: onFailure,
}: RaftWiring): Promise<NodeLogStore> {
  const { clusterId, dataDirectory, node } = config;
  const place = { directory: join(dataDirectory, 'log'), clusterId, nodeId: nodeId(node) };
  return world.openLogStore({ ...place, logger, clock: world.clock, onFailure }, config);
}

/** The nodes that refuse this one, and whether it speaks TLS alone. */
export function linkStatus(
  transport: NodeTransport | null,
): Required<Pick<NodeStatus, 'refusals' | 'isTlsRequired'>> {
  return {
    refusals: (transport?.peers ?? []).flatMap(({ id, lastRefusal }) =>
      lastRefusal === null ? [] : [{ by: id, reason: lastRefusal.replace('refused: ', '') }],
    ),
    isTlsRequired: transport?.plainLinks !== 'allowed',
  };
}

/** Raft on this log, and the connections to the other nodes, which it opens and closes. */
export function buildRaft(
  store: NodeLogStore,
  wiring: RaftWiring,
): {
  readonly raft: NodeRaft;
  readonly transport: NodeTransport;
  /** Whether that node was removed from the cluster, as far as is known here. */
  readonly hasLeft: (id: string) => boolean;
} {
  const { config, world, credentials, ...others } = wiring;
  const { logger } = others;
  const { clock } = world;
  const self = ownMember(config);
  const { tickMs, ...timings } = config.timings;
  const transport = world.createTransport({
    self: nodeId(config.node),
    listen: { host: config.listen.host, port: self.raftPort },
    peers: config.members
      .filter((member) => member.id !== config.node)
      .map((member) => ({ id: nodeId(member.id), host: member.host, port: member.raftPort })),
    clusterId: config.clusterId,
    fingerprint: clusterFingerprint(config),
    initialMembers: initialMembersFingerprint(config),
    security: credentials ? linkSecurity(credentials, plainLinksOf(store, wiring)) : null,
    hasLeft: (id) => hasLeft(raft.status, id),
    advertise: { host: self.host, port: self.raftPort },
    logger,
    random: world.random('dials'),
    clock,
  });
  const raft: NodeRaft = world.createRaft({
    config: {
      ...defaultRaftTimings,
      ...timings,
      isThrifty: config.thrifty,
      self: nodeId(config.node),
      disk: store.disk,
      birthTicks: Math.ceil(birthMs / tickMs),
      initialMembers: config.newcomer ? [] : listedMembers(config),
      isStateless: isWitness(config),
    },
    store,
    transport,
    random: world.random('elections'),
    clock,
    ...others,
    tickMs,
    isLeaseOn: config.reads === 'lease',
  });
  return { raft, transport, hasLeft: (id) => hasLeft(raft.status, nodeId(id)) };
}

export async function requireTls(transport: NodeTransport | null): Promise<RequireTlsReport> {
  const report = await transport?.requireTls?.();
  return report ?? { outcome: 'refused', reason: 'this node speaks no TLS' };
}

/**
 * A log of a release before TLS is of a cluster that may still have other such nodes. A new one is
 * of a new cluster, or of a node that was emptied.
 */
function plainLinksOf({ disk }: NodeLogStore, { config, logger }: RaftWiring): PlainLinks {
  return new PlainLinks({
    directory: config.dataDirectory,
    isOld: !disk.isNew,
    logger,
  });
}

function linkSecurity(credentials: () => NodeCredentials, plainLinks: PlainLinks): LinkSecurity {
  return {
    dialOptions: (to) => dialOptions(credentials(), to),
    acceptOptions: acceptOptions(credentials),
    // Who is a member may not be known here yet: the transport asks `hasLeft`.
    nodeOf: (socket) => nodeOf(socket, () => true),
    plainLinks,
  };
}

/** Which nodes the proxy must not take for one like itself, by what is known now. */
export function otherNodesView(
  { members }: Pick<NodeConfig, 'members'>,
  { status }: Pick<NodeRaft, 'status'>,
  transport: NodeTransport | null,
): Required<Pick<ProxyView, 'plainNodes' | 'removedNodes'>> {
  const plain = (transport?.peers ?? []).filter(({ channel }) => channel === 'plain');
  const ids = members.map(({ id }) => nodeId(id));
  return {
    plainNodes: plain.map(({ id }) => id),
    removedNodes: ids.filter((id) => hasLeft(status, id)),
  };
}

/**
 * Whether a committed configuration has left that node out. Who leads until then still hands on.
 */
export function hasLeft(
  status: Pick<RaftStatus, 'membership' | 'membershipIndex' | 'commitIndex' | 'leaderId'>,
  id: NodeId,
): boolean {
  const { membership, membershipIndex, commitIndex, leaderId } = status;
  // By what the cluster began with nobody was removed.
  const isSettled = membershipIndex > 0 && membershipIndex <= commitIndex && !isJoint(membership);
  return isSettled && memberOf(membership, id) === null && leaderId !== id;
}
