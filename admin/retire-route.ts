import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import type { RequestGuard } from './request-guard.ts';

const clusterId = z.string().min(1).max(200);
const orderSchema = z.object({ recovered: clusterId, into: clusterId });

/** The body of `POST /retire`: one cluster was recovered into another. */
export type RetireOrder = z.infer<typeof orderSchema>;

export interface RetireOptions {
  /** Has this node end, and never start again. Rejects unless that is durable. */
  readonly onRetire?: ((order: RetireOrder) => Promise<void>) | undefined;
}

/** For a recovered cluster, which speaks as the node that it was made from. */
export function retireRoute(
  http: FastifyInstance,
  options: RetireOptions & {
    readonly host: { status(): Pick<NodeStatus, 'clusterId'> };
    readonly guard: RequestGuard;
  },
): void {
  const { onRetire, host, guard } = options;
  if (onRetire === undefined) return;
  http.post('/retire', { onRequest: guard.for('node') }, async (request, reply) => {
    const { data: order } = orderSchema.safeParse(request.body);
    const own = host.status().clusterId;
    if (order?.recovered !== own) {
      const message = `the body is {"recovered": "${own}", "into": CLUSTER}`;
      return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
    }
    await onRetire(order);
    return { outcome: 'retired' };
  });
}
