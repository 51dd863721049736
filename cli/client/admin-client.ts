import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import {
  type FetchedAnswer,
  fetchHttp,
  type HttpRequest,
  tlsOfClient,
} from '../../node/admin/client/http-request.ts';
import type { ClusterLatency } from '../../node/cluster/status/latency-report.ts';
import {
  type ClusterStatus,
  type NodeStatus,
  reachedOf,
} from '../../node/cluster/status/node-status.ts';
import { valueLines } from '../../node/cluster/status/private-values.ts';
import { tooOldError, tooOldFault } from '../../node/cluster/status/release.ts';
import {
  isThisMachine,
  type NodeOfThisHost,
  secretLogin,
  UnauthorizedError,
  verifyNode,
} from './administrator.ts';
import { learnNodeFiles, ownAddressOf, trustedNode } from './node-trust.ts';

/** The address of an admin port, and the credentials to use there. */
export interface AdminAddress {
  readonly host: string;
  readonly port: number;
  /**
   * The Authorization header, sent if the node asks for it. Without it, the local cluster secret is
   * used.
   */
  readonly authorization?: string;
  /** The content of `--ca-file`; see `trustedNode`. */
  readonly authority?: string;
  /** The node of this host. With its cluster secret, nodes on other hosts need no password. */
  readonly localNode?: NodeOfThisHost;
}

/** The headers of a request, its TLS, and the address that may be sent them. */
type Login = Pick<HttpRequest, 'headers' | 'tls'> & { readonly host?: string };

type JsonAnswer = Omit<FetchedAnswer, 'body'>;

const anonymous: Login = { tls: null };
const statusTimeoutMs = scaledDeadline(5000);

/** No admin port answered where one was expected. */
export class AdminUnreachableError extends OperationalError {
  override readonly name = 'AdminUnreachableError';

  constructor(address: string, cause: unknown) {
    const reason = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause;
    const advice = /CERT|UNABLE_TO_VERIFY/.test(codeOf(reason) ?? '')
      ? "give --ca-file with this cluster's ca.pem, and use a host name that is in the certificate"
      : 'is it running?';
    const message = `no node answers at ${address}: ${messageOf(reason)}; ${advice}`;
    super('ADMIN_UNREACHABLE', message, { cause, retryable: true });
  }
}

/** The whole cluster as the node at this admin port sees it. Also rejects with NODE_TOO_OLD. */
export async function fetchCluster(address: AdminAddress): Promise<ClusterStatus> {
  const cluster = (await read(address, '/cluster')) as ClusterStatus;
  const faults = reachedOf(cluster).flatMap((status) => tooOldFault(status) ?? []);
  if (faults.length > 0) throw tooOldError(faults);
  const asked = reachedOf(cluster).find(({ node }) => node === cluster.askedNode);
  await learnNodeFiles(address.host, asked?.files);
  return cluster;
}

/** The same, with the fields that only an administrator gets, if this user can log in as one. */
export async function fetchClusterWithValues(address: AdminAddress): Promise<ClusterStatus> {
  const cluster = await fetchCluster(address);
  if (valueLines(cluster).length === 0) return cluster;
  try {
    const login = await loginAt(address);
    const response = await send(address, '/cluster', { timeoutMs: statusTimeoutMs }, login);
    return (await answerOf(response)) as ClusterStatus;
  } catch {
    return cluster;
  }
}

/** Fetches the commit and log latencies of all nodes, through the node at this admin port. */
export async function fetchLatency(address: AdminAddress): Promise<ClusterLatency> {
  return (await read(address, '/cluster/latency')) as ClusterLatency;
}

async function read(address: AdminAddress, path: string): Promise<unknown> {
  return await answerOf(await ask(address, path, { timeoutMs: statusTimeoutMs }));
}

/** With a `body`, the request is a POST. */
export interface AdminQuestion {
  readonly body?: object;
  readonly timeoutMs?: number;
  /** Aborts the request; it replaces the timeout. */
  readonly signal?: AbortSignal;
}

/**
 * Sends a request to an admin port. A password is sent only if the node asks for one, and to
 * another machine only over verified TLS. Rejects with ADMIN_UNREACHABLE, ADMIN_UNAUTHORIZED or
 * NODE_UNVERIFIED.
 */
export async function askNode(
  address: AdminAddress,
  path: string,
  question: AdminQuestion,
): Promise<Response> {
  const { body, status } = await ask(address, path, question);
  return new Response(body, { status });
}

async function ask(
  address: AdminAddress,
  path: string,
  question: AdminQuestion,
): Promise<FetchedAnswer> {
  const response = await send(address, path, question, anonymous);
  if (response.status !== 401) return response;
  await response.body.cancel();
  const again = await send(address, path, question, await loginAt(address));
  if (again.status !== 401) return again;
  const { message } = await refusalOf(again);
  throw new UnauthorizedError(
    message.includes('locked') ? message : 'the node does not know this password',
  );
}

/** The node at this address if it runs on this machine, and otherwise null. */
export async function localNodeAt(address: AdminAddress): Promise<NodeOfThisHost | null> {
  if (!(await isThisMachine(address.host))) return null;
  const response = await send(address, '/status', { timeoutMs: statusTimeoutMs }, anonymous);
  if (!response.ok) return null;
  const { node, clusterId, files } = (await response.json()) as NodeStatus;
  await learnNodeFiles(address.host, files);
  return files === undefined ? null : { node, clusterId, files };
}

async function loginAt(address: AdminAddress): Promise<Login> {
  const { authorization } = address;
  const own = await ownAddressOf(address.host);
  if (authorization !== undefined) {
    const { host, authority } = await trustedNode(
      own ?? address.host,
      own === null ? address.authority : null,
    );
    const tls = authority === null ? null : tlsOfClient(authority);
    return { host, headers: { authorization }, tls };
  }
  const localNode = own === null ? (address.localNode ?? null) : await localNodeAt(address);
  if (localNode === null) throw new UnauthorizedError('this needs an administrator');
  const login = await secretLogin(localNode);
  const headers = { authorization: login.authorization };
  if (own === null) return { headers, tls: login.tls };
  await verifyNode({ host: own, port: address.port }, login);
  return { host: own, headers, tls: null };
}

async function send(
  { host, port }: AdminAddress,
  path: string,
  { body, timeoutMs, signal }: AdminQuestion,
  login: Login,
): Promise<FetchedAnswer> {
  try {
    return await fetchHttp({
      host,
      port,
      path,
      body,
      signal: timeoutMs === undefined ? signal : AbortSignal.timeout(timeoutMs),
      ...login,
    });
  } catch (cause) {
    throw new AdminUnreachableError(addressText(host, port), cause);
  }
}

/** Rejects with ADMIN_REFUSED. */
export async function answerOf(response: JsonAnswer): Promise<unknown> {
  if (!response.ok) throw await refusalOf(response);
  return await response.json();
}

/** The error message that the node sent. */
export async function refusalOf(response: JsonAnswer): Promise<OperationalError> {
  const body: unknown = await response.json().catch(() => null);
  const hasMessage = typeof body === 'object' && body !== null && 'message' in body;
  const text = `the node answered with HTTP status ${response.status}`;
  return new OperationalError('ADMIN_REFUSED', hasMessage ? String(body.message) : text);
}
