import { z } from 'zod';
import type { OperationParts } from './operation-routes.ts';
import { badRequest, forwardedByHeader, type Handler } from './route.ts';

const bodySchema = z.object({ node: z.string(), warm: z.boolean().default(true) });

/** `POST /drain` and `POST /undrain`: takes a node out of service, or puts it back. */
export function drainRoute({ members, operations }: OperationParts, isDrained: boolean): Handler {
  return ({ body, headers }, reply) => {
    const ids = members.map(({ id }) => id);
    const { node, warm = true } = bodySchema.safeParse(body).data ?? {};
    if (node === undefined || !ids.includes(node))
      return badRequest(reply, `the body is {"node": NODE}; nodes are ${ids.join(', ')}`);
    const isForwarded = headers[forwardedByHeader] !== undefined;
    return operations.drain({ node, isDrained, isWarmedFirst: warm }, { isForwarded });
  };
}
