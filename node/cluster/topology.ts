import { readAddress } from '../../base/host.ts';
import { leadersOf, summarize, witnessRole } from './status/cluster-summary.ts';
import {
  type ClusterStatus,
  type MemberStatus,
  type MySqlStatus,
  type NodeStatus,
  reachedOf,
} from './status/node-status.ts';
import { withoutValues } from './status/private-values.ts';

/** What a load balancer needs to know. `GET /watch` and gRPC send it, so fields are only added. */
export interface Topology {
  /** The leader's term; without a leader, the highest that a node reports. */
  readonly term: number;
  readonly primary: string | null;
  readonly areWritesPossible: boolean;
  /** Why writes are not possible, for people. */
  readonly reason: string | null;
  readonly members: readonly TopologyMember[];
}

export interface TopologyMember {
  readonly id: string;
  readonly host: string;
  readonly role: 'primary' | 'replica' | 'witness' | 'none';
  readonly health: MySqlStatus['health'] | 'unreachable';
  readonly isVoter: boolean;
  /** Null if the member has never answered. */
  readonly ports: {
    readonly readWrite: number;
    readonly readOnly: number;
    readonly binlog: number;
    readonly admin: number;
    readonly grpc: number | null;
  } | null;
}

/** `former` supplies the ports of members that do not answer now. Pure. */
export function topologyOf(
  cluster: ClusterStatus,
  former: Topology | null,
  nowMs: number,
): Topology {
  const { primary, areWritesPossible, reason } = summarize(cluster, nowMs);
  const reached = reachedOf(cluster);
  const [leader] = leadersOf(reached);
  const [newest] = reached.toSorted(
    (left, right) => right.raft.membershipIndex - left.raft.membershipIndex,
  );
  const { incoming = [], outgoing = [] } = (leader ?? newest)?.raft.membership ?? {};
  const members = cluster.nodes.flatMap((member): TopologyMember[] => {
    const kinds = [...incoming, ...outgoing].filter(({ id }) => id === member.id);
    if (kinds.length === 0) return [];
    const isVoter = kinds.some(({ kind }) => kind !== 'learner');
    return [{ id: member.id, ...stateOf(member, primary, former), isVoter }];
  });
  const term = leader?.raft.term ?? Math.max(0, ...reached.map(({ raft }) => raft.term));
  return { term, primary, areWritesPossible, reason: withoutValues(reason), members };
}

/** A different reason alone does not count as a change, and neither does a failed election. */
export function isSameTopology(left: Topology, right: Topology): boolean {
  const keyOf = ({ term, primary, areWritesPossible, members }: Topology): string =>
    JSON.stringify([primary && term, primary, areWritesPossible, members]);
  return keyOf(left) === keyOf(right);
}

function stateOf(
  member: MemberStatus,
  primary: string | null,
  former: Topology | null,
): Omit<TopologyMember, 'id' | 'isVoter'> {
  if (member.kind === 'unreachable') {
    const ports = former?.members.find(({ id }) => id === member.id)?.ports ?? null;
    return { host: hostOf(member.address), role: 'none', health: 'unreachable', ports };
  }
  const { status } = member;
  const { readWrite, readOnly, binlog, admin, grpc = null } = status.ports;
  return {
    host: hostOf(status.admin ?? ''),
    role: status.node === primary ? 'primary' : roleOf(status),
    health: status.mysql.health,
    ports: { readWrite, readOnly, binlog, admin, grpc },
  };
}

function roleOf({ mysql: { role } }: NodeStatus): TopologyMember['role'] {
  if (role === witnessRole) return 'witness';
  return role === 'replica' ? 'replica' : 'none';
}

function hostOf(address: string): string {
  return readAddress(address)?.host ?? '';
}
