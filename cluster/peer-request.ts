import type { IncomingMessage } from 'node:http';
import { Agent, type RequestOptions, request as requestHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
import { codeOf } from '../base/errors.ts';
import { addressText } from '../base/host.ts';
import { foundNoTls } from '../base/tls-acceptor.ts';
import { type AdminTls, nodesServerName } from './admin-tls.ts';

/** Another member's admin port. */
export interface AdminPeer {
  readonly id: string;
  readonly host: string;
  readonly adminPort: number;
}

/** How this node shows others that it is one. */
export interface PeerAccess {
  /** Derived from the cluster secret: for nodes of releases before TLS. */
  readonly password: string;
  /** Null: this node has none. */
  readonly tls: AdminTls | null;
}

export interface PeerRequest {
  readonly path: string;
  /** Makes it a `POST`. */
  readonly body?: object;
  /** It does no harm twice, and shall not wait for a new connection. */
  readonly isUrgentNews?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

export interface PeerAnswer {
  readonly status: number;
  readonly isOk: boolean;
  /** Taken at its word; null unless `isOk`. */
  readonly body: unknown;
}

const jsonType = { 'content-type': 'application/json' };

/** Asks another node, over TLS unless that one has none. Rejects when there is no answer. */
export async function requestPeer(
  peer: AdminPeer,
  request: PeerRequest,
  { tls, password }: PeerAccess,
): Promise<PeerAnswer> {
  if (tls === null) return await requestPlain(peer, request, password);
  try {
    return await requestSecure(peer, request, tls);
  } catch (thrown) {
    if (!(foundNoTls(thrown) && tls.arePlainLinksAllowed())) throw thrown;
    return await requestPlain(peer, request, password);
  }
}

async function requestSecure(
  peer: AdminPeer,
  request: PeerRequest,
  tls: AdminTls,
): Promise<PeerAnswer> {
  const { checkServerIdentity, ...options } = tls.dialOptions(peer.id);
  const anew = { ...options, checkServerIdentity, agent: false } as const;
  const kept = { ...options, agent: agentOf(tls, peer.id, checkServerIdentity) };
  // Orders never go out on a connection that may be gone.
  const isOrder = request.body !== undefined && request.isUrgentNews !== true;
  if (isOrder) return await requestBy(anew, peer, request);
  try {
    return await requestBy(kept, peer, request);
  } catch (thrown) {
    // The other side may have closed the connection just then.
    if (codeOf(thrown) !== 'ECONNRESET') throw thrown;
    return await requestBy(anew, peer, request);
  }
}

const agents = new WeakMap<AdminTls, Map<string, Agent>>();

/**
 * Questions are asked every few seconds, so their connections are kept. An agent does that only if
 * the check of the other side is its own: there is one for each node.
 */
function agentOf(
  tls: AdminTls,
  id: string,
  checkServerIdentity: ConnectionOptions['checkServerIdentity'],
): Agent {
  const known = agents.get(tls) ?? new Map<string, Agent>();
  agents.set(tls, known);
  const agent = known.get(id) ?? new Agent({ keepAlive: true, checkServerIdentity });
  known.set(id, agent);
  return agent;
}

/** The body of a `GET` as it comes. Rejects unless the other node has TLS, and gives it. */
export async function streamOfPeer(
  peer: AdminPeer,
  request: Pick<PeerRequest, 'path' | 'signal'>,
  { tls }: PeerAccess,
): Promise<AsyncIterable<Uint8Array>> {
  if (tls === null) throw new Error('this node has no certificate');
  const { checkServerIdentity, ...options } = tls.dialOptions(peer.id);
  const agent = agentOf(tls, peer.id, checkServerIdentity);
  const response = await responseOf({ ...options, agent }, peer, request);
  if (response.statusCode === 200) return response;
  throw new Error(
    `${peer.id} answered with HTTP status ${response.statusCode}: ${await text(response)}`,
  );
}

async function requestBy(
  connection: RequestOptions,
  peer: AdminPeer,
  request: PeerRequest,
): Promise<PeerAnswer> {
  const response = await responseOf(connection, peer, request);
  return answerOf(response.statusCode ?? 0, await text(response));
}

function responseOf(
  connection: RequestOptions,
  { host, adminPort: port }: AdminPeer,
  { path, body, headers, signal }: PeerRequest,
): Promise<IncomingMessage> {
  const answered = Promise.withResolvers<IncomingMessage>();
  const question = requestHttps({
    ...connection,
    ...{ host, port, path, signal, servername: nodesServerName },
    method: body === undefined ? 'GET' : 'POST',
    headers: { ...headers, ...(body !== undefined && jsonType) },
  });
  question.on('error', answered.reject);
  question.once('response', answered.resolve);
  question.end(body === undefined ? undefined : JSON.stringify(body));
  return answered.promise;
}

/** A password goes out with orders, and where it is asked for. */
async function requestPlain(
  { host, adminPort }: AdminPeer,
  { path, body, headers, signal }: PeerRequest,
  password: string,
): Promise<PeerAnswer> {
  const url = `http://${addressText(host, adminPort)}${path}`;
  const authorization = `Bearer ${password}`;
  const order = {
    ...{ method: 'POST', body: JSON.stringify(body), signal },
    headers: { ...headers, ...jsonType, authorization },
  };
  let response = await fetch(url, body === undefined ? { signal } : order);
  if (body === undefined && response.status === 401) {
    await response.body?.cancel();
    response = await fetch(url, { headers: { authorization }, signal });
  }
  return answerOf(response.status, await response.text());
}

function answerOf(status: number, said: string): PeerAnswer {
  const isOk = status >= 200 && status < 300;
  return { status, isOk, body: isOk ? JSON.parse(said) : null };
}
