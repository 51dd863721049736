import type { IncomingMessage } from 'node:http';
import { Agent, type RequestOptions } from 'node:https';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { codeOf } from '../../../base/errors.ts';
import type { AdminPeer } from '../../cluster/cluster-link.ts';
import { type AdminTls, nodesServerName } from '../admin-tls.ts';
import { sendHttp } from './http-request.ts';

// Requests to an admin port that are authenticated as a node of the cluster.

/** How this node proves to other nodes that it is a member. */
export interface PeerAccess {
  readonly tls: AdminTls;
}

export interface PeerRequest {
  readonly path: string;
  /** Makes the request a `POST`. */
  readonly body?: object;
  /** The `POST` is harmless if repeated, and must not wait for a new connection. */
  readonly isRepeatable?: boolean;
  /** See `HttpRequest.upload`. */
  readonly upload?: Readable;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

export interface PeerAnswer {
  readonly status: number;
  readonly isOk: boolean;
  /** Parsed JSON, not validated; null unless `isOk`. */
  readonly body: unknown;
}

/** Rejects without an answer. */
export async function requestPeer(
  peer: AdminPeer,
  request: PeerRequest,
  { tls }: PeerAccess,
): Promise<PeerAnswer> {
  // A kept connection may have been closed, so only requests that can be repeated use one.
  if (request.body === undefined || request.isRepeatable === true) {
    try {
      return await answerOf(await send(peer, request, keptConnection(tls, peer)));
    } catch (thrown) {
      if (codeOf(thrown) !== 'ECONNRESET') throw thrown;
    }
  }
  return await answerOf(await send(peer, request, newConnection(tls, peer)));
}

/** Streams the body of a response. Rejects unless the peer answers with status 200. */
export async function streamOfPeer(
  peer: AdminPeer,
  request: Pick<PeerRequest, 'path' | 'signal' | 'upload'>,
  { tls }: PeerAccess,
): Promise<Readable> {
  const connection = request.upload === undefined ? keptConnection : newConnection;
  const response = await send(peer, request, connection(tls, peer));
  if (response.statusCode === 200) return response;
  throw new Error(
    `${peer.id} answered with HTTP status ${response.statusCode}: ${await text(response)}`,
  );
}

function newConnection(tls: AdminTls, { id }: AdminPeer): RequestOptions {
  return { ...tls.dialOptions(id), servername: nodesServerName };
}

const agents = new WeakMap<AdminTls, Map<string, Agent>>();

/**
 * Nodes poll each other every few seconds, so they keep those connections. An agent reuses a
 * connection only if `checkServerIdentity` is the agent's own option, so each peer has an agent.
 */
function keptConnection(tls: AdminTls, { id }: AdminPeer): RequestOptions {
  const { checkServerIdentity, ...options } = tls.dialOptions(id);
  const known = agents.getOrInsertComputed(tls, () => new Map<string, Agent>());
  const agent = known.getOrInsertComputed(
    id,
    () => new Agent({ keepAlive: true, checkServerIdentity }),
  );
  return { ...options, servername: nodesServerName, agent };
}

function send(
  { host, adminPort: port }: AdminPeer,
  request: PeerRequest,
  tls: RequestOptions,
): Promise<IncomingMessage> {
  return sendHttp({ ...request, host, port, tls });
}

async function answerOf(response: IncomingMessage): Promise<PeerAnswer> {
  const status = response.statusCode ?? 0;
  const isOk = status >= 200 && status < 300;
  const body = await text(response);
  return { status, isOk, body: isOk ? JSON.parse(body) : null };
}
