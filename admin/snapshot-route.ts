import type { FastifyInstance } from 'fastify';
import { messageOf } from '../base/errors.ts';
import { type AdminPeer, type PeerAccess, requestPeer } from '../cluster/peer-request.ts';
import type { ClusterStatus } from '../cluster/status/node-status.ts';
import type { SnapshotOrderReport } from '../mysql-bridge/snapshot/snapshot-keeper.ts';
import type { RequestGuard } from './request-guard.ts';

/** What an order to take a snapshot asks of its node. */
export interface SnapshotHost {
  order(): SnapshotOrderReport;
}

/** What `POST /snapshot` answers; `unknown`: `node` was asked, and did not answer. */
export interface SnapshotReport {
  readonly outcome: SnapshotOrderReport['outcome'] | 'unknown';
  readonly reason: string;
  /** Who takes it, or would. */
  readonly node: string;
}

const path = '/snapshot';
const timeoutMs = 5000;

/** A node that is not named is one with a replica: this one, or another. */
export function snapshotRoute(
  http: FastifyInstance,
  options: {
    readonly self: string;
    readonly members: readonly AdminPeer[];
    /** Null: this node takes none. */
    readonly host: SnapshotHost | null;
    readonly cluster: () => Promise<ClusterStatus>;
    readonly access: PeerAccess;
    readonly guard: RequestGuard;
  },
): void {
  const { self, members, host, cluster, access, guard } = options;
  http.post(path, { onRequest: guard.for('order') }, async (request, reply) => {
    const wanted = wantedNode(request.body);
    const isKnown = wanted === null || members.some(({ id }) => id === wanted);
    if (wanted === undefined || !isKnown) {
      const message = `the body is {"node": NODE} or {"node": null}; nodes are ${members.map(({ id }) => id).join(', ')}`;
      return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
    }
    const node = wanted ?? copiedNode(await cluster());
    const peer = members.find(({ id }) => id === node && id !== self);
    return peer === undefined ? orderHere(self, host) : await orderThere(peer, access);
  });
}

function orderHere(node: string, host: SnapshotHost | null): SnapshotReport {
  const report = host?.order() ?? { outcome: 'refused', reason: 'it takes none now' };
  return { ...report, node };
}

async function orderThere(peer: AdminPeer, access: PeerAccess): Promise<SnapshotReport> {
  const node = peer.id;
  try {
    const signal = AbortSignal.timeout(timeoutMs);
    const answer = await requestPeer(peer, { path, body: { node }, signal }, access);
    if (answer.isOk) return answer.body as SnapshotReport;
    return { outcome: 'refused', reason: `it answered with HTTP status ${answer.status}`, node };
  } catch (thrown) {
    return { outcome: 'unknown', reason: `it did not answer: ${messageOf(thrown)}`, node };
  }
}

/** Itself where it can, so that a backup finds the copy on its own disk. */
export function copiedNode({ askedNode, nodes }: ClusterStatus): string {
  const replicas = nodes.flatMap((member) =>
    member.kind === 'reached' && member.status.mysql.role === 'replica' ? [member.id] : [],
  );
  return replicas.includes(askedNode) ? askedNode : (replicas[0] ?? askedNode);
}

/** Undefined when the body is none of ours. */
function wantedNode(body: unknown): string | null | undefined {
  if (typeof body !== 'object' || body === null || !('node' in body)) return undefined;
  const { node } = body;
  return node === null || typeof node === 'string' ? node : undefined;
}
