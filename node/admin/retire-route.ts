import { z } from 'zod';
import type { LocalMember } from '../cluster/local-member.ts';
import { badRequest, type Handler } from './route.ts';

const clusterId = z.string().min(1).max(200);
const requestSchema = z.object({ recovered: clusterId, into: clusterId });

/** The body of `POST /retire`: one cluster was recovered into another. */
export type RetireRequest = z.infer<typeof requestSchema>;

export interface RetireOptions {
  /** Stops this node permanently. Rejects if that could not be stored. */
  readonly onRetire?: ((wanted: RetireRequest) => Promise<void>) | undefined;
}

/** `POST /retire`: the recovered cluster sends it, authenticated as the node that survived. */
export function retireRoute(
  local: Pick<LocalMember, 'status'>,
  onRetire: (wanted: RetireRequest) => Promise<void>,
): Handler {
  return async (request, reply) => {
    const { data: wanted } = requestSchema.safeParse(request.body);
    const own = local.status().clusterId;
    if (wanted?.recovered !== own) {
      const message = `the body is {"recovered": "${own}", "into": CLUSTER}`;
      return badRequest(reply, message);
    }
    await onRetire(wanted);
    return { outcome: 'retired' };
  };
}
