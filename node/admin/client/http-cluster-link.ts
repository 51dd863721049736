import type { Readable } from 'node:stream';
import { assertNever } from '../../../base/assert.ts';
import type { Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import type { SnapshotCopy } from '../../../mysql-bridge/server/copy/snapshot-files.ts';
import type { SnapshotLabel } from '../../../mysql-bridge/storage/snapshot/core/snapshot-status.ts';
import type { TunnelRequest } from '../../../mysql-bridge/storage/snapshot/snapshot-parts.ts';
import type {
  AdminPeer,
  ClusterLink,
  NodeAnswers,
  NodeRequest,
  PeerReply,
  SendOptions,
} from '../../cluster/cluster-link.ts';
import { bodyOfRequest } from '../../cluster/member-change.ts';
import { forwardedByHeader } from '../route.ts';
import { openRemoteCopy } from '../snapshot-transfer.ts';
import { type PeerAccess, type PeerRequest, requestPeer, streamOfPeer } from './peer-request.ts';

/** Carries the requests of `cluster/` to the admin ports of other nodes. */
export class HttpClusterLink implements ClusterLink {
  readonly #access: PeerAccess;
  readonly #clock: Clock;

  constructor(access: PeerAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
  }

  async send<Request extends NodeRequest>(
    peer: AdminPeer,
    request: Request,
    { timeoutMs, forwardedBy }: SendOptions,
  ): Promise<PeerReply<NodeAnswers[Request['kind']]>> {
    const signal = AbortSignal.timeout(timeoutMs);
    const headers = forwardedBy === undefined ? {} : { [forwardedByHeader]: forwardedBy };
    try {
      const http = { ...encode(request), headers, signal };
      const { isOk, status, body } = await requestPeer(peer, http, this.#access);
      if (isOk) return { kind: 'answered', answer: body as NodeAnswers[Request['kind']] };
      return { kind: status < 500 ? 'rejected' : 'failed', reason: `HTTP status ${status}` };
    } catch (thrown) {
      const reason = signal.aborted ? 'no answer in time' : messageOf(thrown);
      return { kind: 'unanswered', reason };
    }
  }

  openCopy(peer: AdminPeer, snapshot: SnapshotLabel, signal: AbortSignal): Promise<SnapshotCopy> {
    return openRemoteCopy(
      snapshot,
      (path, stop) => streamOfPeer(peer, { path, signal: stop }, this.#access),
      { clock: this.#clock, signal },
    );
  }

  openTunnel(peer: AdminPeer, { id, client, signal }: TunnelRequest): Promise<Readable> {
    const path = `/clone/tunnel?${new URLSearchParams({ id })}`;
    return streamOfPeer(peer, { path, upload: client, signal }, this.#access);
  }
}

/** During an upgrade, nodes of the last release read these paths and bodies too. */
function encode(request: NodeRequest): Pick<PeerRequest, 'path' | 'body' | 'isRepeatable'> {
  switch (request.kind) {
    case 'status':
      return { path: '/status' };
    case 'relay-status':
      return { path: `/status/relay?${new URLSearchParams({ node: request.node })}` };
    case 'latency':
      return { path: '/latency' };
    case 'sessions':
      return { path: '/sessions' };
    case 'history':
      return { path: `/history?after=${encodeURIComponent(request.after ?? '')}` };
    case 'suspects':
      return { path: '/statements' };
    case 'transfer': {
      const { target, isWarmedFirst: warm, isInsisted: keep } = request;
      return { path: '/transfer', body: { target, warm, keep } };
    }
    case 'warm':
      return { path: '/warm', body: { node: request.node }, isRepeatable: true };
    case 'reads':
      return { path: '/reads', body: request.request, isRepeatable: true };
    case 'drain': {
      const { node, isDrained, isWarmedFirst: warm } = request;
      return { path: isDrained ? '/drain' : '/undrain', body: { node, warm } };
    }
    case 'change-members':
      return { path: '/members', body: bodyOfRequest(request.change) };
    case 'bootstrap':
      return { path: '/bootstrap', body: request.request };
    case 'replay':
      return { path: '/replay', body: { decision: request.decision } };
    case 'restart':
      return { path: '/restart', body: { node: request.node } };
    case 'keep-marked':
      return { path: '/repair/marked', body: { node: request.node } };
    case 'take-snapshot':
      return { path: '/snapshot', body: { node: request.node } };
    case 'log-start':
      return { path: `/log/start?index=${request.index}` };
    case 'log-entry':
      return { path: `/log/entry?index=${request.index}` };
    case 'clone':
      return { path: '/clone', body: request.request, isRepeatable: true };
    case 'statements': {
      const { statements } = request;
      const body =
        statements.kind === 'allow'
          ? { allow: statements.digest }
          : { suspects: statements.suspects };
      return { path: '/statements', body, isRepeatable: true };
    }
    case 'exit-reason':
      return { path: '/last-words', body: { node: request.node, ...request.reason } };
    default:
      return assertNever(request);
  }
}
