import { z } from 'zod';
import { isHost } from '../../base/host.ts';
import type { MemberAddress } from '../../raft/core/membership.ts';
import { isNodeId } from '../../raft/core/types.ts';
import { dataSourcesOf, versionsNeeded } from './data-sources.ts';
import type { MemberStatus, NodeStatus } from './status/node-status.ts';

/** A request to remove a member, to add one, or to change whether it votes. */
export interface MemberRequest {
  /**
   * After `add` and `promote` the node is a learner, which the leader makes a voter once it has
   * caught up. `demote` makes a voter a read replica.
   */
  readonly kind: 'add' | 'remove' | 'promote' | 'demote';
  readonly node: string;
  /** The Raft address of a new node. Its admin port is the next port. */
  readonly address?: MemberAddress;
  /** Whether the new node reports that it is a witness. */
  readonly isWitness?: boolean;
  /** The new node is a read replica: a learner that the leader does not promote by itself. */
  readonly isReplica?: boolean;
  /**
   * The `raft.membershipIndex` at which the caller assessed the change. If the members have changed
   * since, the request is refused.
   */
  readonly ifMembershipIndex?: number;
}

/** How a membership change ended. */
export interface MemberReport {
  /**
   * `changed`: the configuration is committed. `refused`: nothing was changed. `unknown`: the
   * leader lost leadership or did not answer; the members in `GET /status` say what became of it.
   */
  readonly outcome: 'changed' | 'refused' | 'unknown';
  readonly reason: string;
  /** The request was refused because of its `ifMembershipIndex`. */
  readonly isOutdated?: boolean;
}

const condition = { ifMembershipIndex: z.int().min(0).optional() };
const requestSchema = z.union([
  z.strictObject({ remove: z.string(), ...condition }),
  z.strictObject({ promote: z.string(), ...condition }),
  z.strictObject({ demote: z.string(), ...condition }),
  z.strictObject({ add: z.string(), replica: z.boolean().optional() }),
  z.strictObject({
    add: z.string().refine(isNodeId),
    host: z.string().refine(isHost),
    port: z.int().min(1).max(65_530),
    replica: z.boolean().optional(),
  }),
]);

/** Parses a request body; null if it is not a membership change. */
export function memberRequestOf(body: unknown): MemberRequest | null {
  const { data } = requestSchema.safeParse(body);
  if (data === undefined) return null;
  if (!('add' in data)) {
    const { ifMembershipIndex } = data;
    const given = ifMembershipIndex === undefined ? {} : { ifMembershipIndex };
    if ('promote' in data) return { kind: 'promote', node: data.promote, ...given };
    if ('demote' in data) return { kind: 'demote', node: data.demote, ...given };
    return { kind: 'remove', node: data.remove, ...given };
  }
  return {
    kind: 'add',
    node: data.add,
    ...('host' in data && { address: { host: data.host, port: data.port } }),
    ...(data.replica === true && { isReplica: true }),
  };
}

export function bodyOfRequest(request: MemberRequest): object {
  const { kind, node, address, isReplica, ifMembershipIndex } = request;
  return {
    [kind]: node,
    ...address,
    ...(isReplica === true && { replica: true }),
    ...(ifMembershipIndex !== undefined && { ifMembershipIndex }),
  };
}

/** Why a new node cannot be added, given the status that it reported; null if it can. */
export function newcomerFault(
  answer: MemberStatus,
  {
    leader,
    reached,
    raftPort,
  }: {
    readonly leader: NodeStatus;
    readonly reached: readonly NodeStatus[];
    readonly raftPort: number;
  },
): string | null {
  const { id } = answer;
  if (answer.kind === 'unreachable')
    return `${id} of this cluster does not answer at ${answer.address} (${answer.reason}); nothing was changed`;
  const { ports } = answer.status;
  if (ports.raft !== raftPort) return `the Raft port of ${id} is ${ports.raft}, not ${raftPort}`;
  return versionFault(answer.status, leader, reached);
}

/** Why the versions of binraft or MySQL keep this node from being added; null if they do not. */
export function versionFault(
  { node: id, mysql }: NodeStatus,
  leader: NodeStatus,
  reached: readonly NodeStatus[],
): string | null {
  if (mysql.version === '') return null;
  const needed = versionsNeeded(mysql.version, dataSourcesOf(leader, reached));
  return (
    needed &&
    `${id} has MySQL ${mysql.version}, to which no member can give its data: install ${needed}`
  );
}
