import { z } from 'zod';
import { scaledDeadline } from '../../base/deadline.ts';
import { messageOf } from '../../base/errors.ts';
import type {
  ConsumerAccess,
  ConsumerIdentity,
} from '../../mysql-bridge/consumers/consumer-access.ts';
import type { AdministratorFacts } from '../../mysql-bridge/consumers/file-accounts.ts';
import type { AdminPeer } from '../cluster/cluster-link.ts';
import { type PeerAccess, requestPeer } from './client/peer-request.ts';
import { badRequest, forwardedByHeader, type Handler, refused } from './route.ts';

// The routes about consumers of the binlog port and of gRPC, and the requests that nodes send them.

/** What the primary says about accounts. */
export interface AccessReport {
  /** Null if the primary has no administrator in `node.yaml`, or is still creating the account. */
  readonly administrator: AdministratorFacts | null;
  /** The marks of the former passwords of `accounts.binlog`. */
  readonly replacedBinlog?: readonly string[];
  /** The accounts, in the order of the request. */
  readonly accounts: readonly ConsumerAccess[];
}

/** Only a node with MySQL has one. */
export interface ConsumerHost {
  /** Rejects unless this node is the primary. */
  report(identities: readonly ConsumerIdentity[]): Promise<AccessReport>;
  /** Returns false if this node has no such consumer. */
  end(id: number): boolean;
}

export interface EndConsumerReport {
  readonly outcome: 'ended' | 'refused' | 'unknown';
  readonly reason: string;
}

interface EndParts {
  readonly self: string;
  readonly members: readonly AdminPeer[];
  readonly access: PeerAccess;
  readonly consumers?: ConsumerHost | undefined;
}

export const accessBytesMax: number = 1024 * 1024;
const timeoutMs = scaledDeadline(3000);

const nameSchema = z.object({ user: z.string(), host: z.string() });
const accessSchema = z.object({
  identities: z.array(nameSchema.extend({ roles: z.array(nameSchema) })),
});
const endSchema = z.object({ node: z.string(), id: z.int() });

/** `POST /access`: another node asks the primary what accounts may do now. */
export function accessRoute(consumers: ConsumerHost): Handler {
  return ({ body }, reply) => {
    const identities = accessSchema.safeParse(body).data?.identities;
    if (identities === undefined) return badRequest(reply, 'the body is {"identities": [...]}');
    return consumers.report(identities).catch((thrown) => refused(reply, 503, messageOf(thrown)));
  };
}

/** Rejects unless the peer answers as the primary. */
export async function requestAccess(
  peer: AdminPeer,
  identities: readonly ConsumerIdentity[],
  access: PeerAccess,
): Promise<AccessReport> {
  const signal = AbortSignal.timeout(timeoutMs);
  const request = { path: '/access', body: { identities }, isRepeatable: true, signal };
  const { isOk, body } = await requestPeer(peer, request, access);
  if (isOk) return body as AccessReport;
  throw new Error(`${peer.id} does not serve as the primary`);
}

/** `POST /sessions/end`: ends a consumer on any node. */
export function endConsumerRoute(parts: EndParts): Handler {
  return ({ body, headers }, reply) => {
    const { self, members, consumers } = parts;
    const wanted = endSchema.safeParse(body).data;
    const peer = members.find((member) => member.id === wanted?.node);
    if (wanted === undefined || peer === undefined) {
      const ids = members.map((member) => member.id).join(', ');
      return badRequest(reply, `the body is {"node": NODE, "id": NUMBER}; nodes are ${ids}`);
    }
    const { node, id } = wanted;
    if (node !== self && headers[forwardedByHeader] === undefined) return forward(peer, id, parts);
    return node === self && consumers?.end(id) === true
      ? { outcome: 'ended', reason: 'it can log in again unless its account is locked' }
      : { outcome: 'refused', reason: `${node} has no consumer ${id}` };
  };
}

async function forward(
  peer: AdminPeer,
  id: number,
  { self, access }: EndParts,
): Promise<EndConsumerReport> {
  const request = {
    path: '/sessions/end',
    body: { node: peer.id, id },
    headers: { [forwardedByHeader]: self },
    signal: AbortSignal.timeout(timeoutMs),
  };
  try {
    const { isOk, status, body } = await requestPeer(peer, request, access);
    if (isOk) return body as EndConsumerReport;
    const reason = `${peer.id} answered with HTTP status ${status}`;
    return { outcome: status < 500 ? 'refused' : 'unknown', reason };
  } catch (thrown) {
    return { outcome: 'unknown', reason: `${peer.id} does not answer: ${messageOf(thrown)}` };
  }
}
