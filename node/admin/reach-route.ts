import { scaledDeadline } from '../../base/deadline.ts';
import { dialPort, type PortAnswer } from '../../base/dial-port.ts';
import type { AdminPeer } from '../cluster/cluster-link.ts';
import type { Handler } from './route.ts';

/** A member with the ports that other nodes use. */
export interface DialledPeer extends AdminPeer {
  readonly raftPort: number;
  readonly forwardReadWritePort: number;
  readonly forwardReadOnlyPort: number;
}

/** The response of `GET /reach`: which ports of the other members this node can connect to. */
export interface ReachReport {
  readonly node: string;
  /** Its wall clock when it answered, in milliseconds since 1970. */
  readonly clockMs: number;
  readonly members: readonly { readonly id: string; readonly ports: readonly PortAnswer[] }[];
}

const dialTimeoutMs = scaledDeadline(1500);

/** Concurrent requests share one round of connection attempts. */
export function reachRoute({
  self,
  members,
}: {
  readonly self: string;
  readonly members: readonly (AdminPeer | DialledPeer)[];
}): Handler {
  let dialling: Promise<ReachReport['members']> | null = null;
  return async (): Promise<ReachReport> => {
    dialling ??= reachAll(members.filter(({ id }) => id !== self)).finally(() => {
      dialling = null;
    });
    const reached = await dialling;
    return { node: self, clockMs: Date.now(), members: reached };
  };
}

function reachAll(members: readonly (AdminPeer | DialledPeer)[]): Promise<ReachReport['members']> {
  return Promise.all(
    members.map(async (member) => ({ id: member.id, ports: await dialPeer(member) })),
  );
}

/** Tries each port that nodes use among themselves. Never rejects. */
export function dialPeer(member: AdminPeer | DialledPeer): Promise<readonly PortAnswer[]> {
  const { host } = member;
  return Promise.all(peerPorts(member).map((port) => dialPort({ host, port }, dialTimeoutMs)));
}

/** The known ports at which other nodes connect to a member. */
export function peerPorts(member: AdminPeer | DialledPeer): readonly number[] {
  if (!('raftPort' in member)) return [member.adminPort];
  const { raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort } = member;
  return [raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort];
}
