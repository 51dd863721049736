import { scaledDeadline } from '../base/deadline.ts';
import { dialPort, type PortAnswer } from '../base/dial-port.ts';
import type { AdminPeer } from '../cluster/cluster-link.ts';
import type { Handler } from './route.ts';

/** A member with the ports that other nodes use. */
export interface DialledPeer extends AdminPeer {
  readonly raftPort: number;
  readonly forwardReadWritePort: number;
  readonly forwardReadOnlyPort: number;
}

/** What `GET /reach` answers: how a node reaches the others, as no other one can tell. */
export interface ReachReport {
  readonly node: string;
  /** Its wall clock when it answered, in milliseconds since 1970. */
  readonly clockMs: number;
  readonly members: readonly { readonly id: string; readonly ports: readonly PortAnswer[] }[];
}

const dialTimeoutMs = scaledDeadline(1500);

/** Who asks while the ports are dialled gets the same answer: no request has them dialled more. */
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

/** Each port that nodes use among themselves. Never rejects. */
export function dialPeer(member: AdminPeer | DialledPeer): Promise<readonly PortAnswer[]> {
  const { host } = member;
  return Promise.all(peerPorts(member).map((port) => dialPort({ host, port }, dialTimeoutMs)));
}

/** Where other nodes call a member, as far as it is known. */
export function peerPorts(member: AdminPeer | DialledPeer): readonly number[] {
  if (!('raftPort' in member)) return [member.adminPort];
  const { raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort } = member;
  return [raftPort, adminPort, forwardReadWritePort, forwardReadOnlyPort];
}
