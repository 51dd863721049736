import { z } from 'zod';
import type { LocalMember } from '../cluster/local-member.ts';
import { badRequest, type Handler } from './route.ts';

const clusterId = z.string().min(1).max(200);
const orderSchema = z.object({ recovered: clusterId, into: clusterId });

/** The body of `POST /retire`: one cluster was recovered into another. */
export type RetireOrder = z.infer<typeof orderSchema>;

export interface RetireOptions {
  /** Stops this node permanently. Rejects if that could not be stored. */
  readonly onRetire?: ((order: RetireOrder) => Promise<void>) | undefined;
}

/** `POST /retire`: the recovered cluster sends it, authenticated as the node that survived. */
export function retireRoute(
  local: Pick<LocalMember, 'status'>,
  onRetire: (order: RetireOrder) => Promise<void>,
): Handler {
  return async (request, reply) => {
    const { data: order } = orderSchema.safeParse(request.body);
    const own = local.status().clusterId;
    if (order?.recovered !== own) {
      const message = `the body is {"recovered": "${own}", "into": CLUSTER}`;
      return badRequest(reply, message);
    }
    await onRetire(order);
    return { outcome: 'retired' };
  };
}
