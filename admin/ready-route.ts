import { z } from 'zod';
import type { LocalMember } from '../cluster/local-member.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { isOutOfService } from '../cluster/status/rank.ts';
import { badRequest, type Handler } from './route.ts';

const conditionsSchema = z.object({
  role: z.enum(['primary', 'replica']).optional(),
  staleMs: z
    .string()
    .regex(/^\d{1,9}$/)
    .transform(Number)
    .optional(),
});

/**
 * `GET /ready`: status 200 while a leader is known, this node's MySQL is healthy, and the node is
 * neither drained nor stopping. The query may
 * also ask for a role, and for a lag of at most `staleMs`.
 */
export function readyRoute(local: LocalMember): Handler {
  return (request, reply) => {
    const conditions = conditionsSchema.safeParse(request.query);
    if (!conditions.success)
      return badRequest(reply, 'role must be primary or replica, and staleMs a whole number');
    local.drain?.noteReadyCheck();
    const status = local.status();
    const isReady = isServing(status) && !isOutOfService(status) && meets(status, conditions.data);
    return reply.code(isReady ? 200 : 503).send({ ready: isReady, role: status.mysql.role });
  };
}

function isServing({ raft, mysql }: NodeStatus): boolean {
  return raft.leaderId !== null && mysql.health === 'ok';
}

function meets(
  { mysql }: NodeStatus,
  { role, staleMs }: z.output<typeof conditionsSchema>,
): boolean {
  const { lagSeconds = null } = mysql;
  if (role !== undefined && mysql.role !== role) return false;
  return staleMs === undefined || (lagSeconds !== null && lagSeconds <= staleMs / 1000);
}
