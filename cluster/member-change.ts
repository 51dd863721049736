import { z } from 'zod';
import { isHost } from '../base/host.ts';
import type { MemberAddress } from '../raft/core/membership.ts';
import { isNodeId } from '../raft/core/types.ts';
import type { MemberStatus, NodeStatus } from './status/node-status.ts';
import { versionOrder } from './status/version-order.ts';

/** A change of members asked for over HTTP: one node leaves, comes back, or is new. */
export interface MemberRequest {
  /** `add`: as a learner, which the leader makes a voter once it is caught up. */
  readonly kind: 'add' | 'remove';
  readonly node: string;
  /** The Raft port of a new one. Its admin port is the next. */
  readonly address?: MemberAddress;
  /** As the new one says of itself. */
  readonly isWitness?: boolean;
}

/** How a change of members that was asked for over HTTP ended. */
export interface MemberReport {
  /**
   * `changed`: the configuration is committed. `refused`: nothing was changed. `unknown`: the
   * leader lost leadership or did not answer; the members in `GET /status` say what became of it.
   */
  readonly outcome: 'changed' | 'refused' | 'unknown';
  readonly reason: string;
}

const requestSchema = z.union([
  z.strictObject({ remove: z.string() }),
  z.strictObject({ add: z.string() }),
  z.strictObject({
    add: z.string().refine(isNodeId),
    host: z.string().refine(isHost),
    port: z.int().min(1).max(65_530),
  }),
]);

/** Null when the body is none of ours. */
export function memberRequestOf(body: unknown): MemberRequest | null {
  const { data } = requestSchema.safeParse(body);
  if (data === undefined) return null;
  if ('remove' in data) return { kind: 'remove', node: data.remove };
  return {
    kind: 'add',
    node: data.add,
    ...('host' in data && { address: { host: data.host, port: data.port } }),
  };
}

export function bodyOfRequest({ kind, node, address }: MemberRequest): object {
  return { [kind]: node, ...address };
}

/** Why the node that answered so at the address of a newcomer cannot be added; null: it can. */
export function newcomerFault(
  answer: MemberStatus,
  { leader, raftPort }: { readonly leader: NodeStatus; readonly raftPort: number },
): string | null {
  const { id } = answer;
  if (leader.isTlsRequired === false)
    return 'cannot add a new name while nodes may run version 0.1.0a: upgrade all nodes, then run binraft require-tls';
  if (answer.kind === 'unreachable')
    return `${id} of this cluster does not answer at ${answer.address} (${answer.reason}); nothing was changed`;
  const { ports, mysql } = answer.status;
  if (ports.raft !== raftPort) return `the Raft port of ${id} is ${ports.raft}, not ${raftPort}`;
  const order = mysql.version === '' ? 0 : versionOrder(mysql.version, leader.mysql.version, 2);
  const isFit = order === 0 || (order > 0 && leader.raft.firstIndex === 1);
  return isFit
    ? null
    : `${id} has MySQL ${mysql.version}, and must begin with that of the primary, ${leader.mysql.version}`;
}
