import { TLSSocket } from 'node:tls';
import { z } from 'zod';
import type { ReadSupplier } from '../../mysql-bridge/server-state/warming/read-supplier.ts';
import type { OperationParts } from './operation-routes.ts';
import { badRequest, type Handler, refused } from './route.ts';

export type ReadLender = Pick<ReadSupplier, 'take'>;

const bodySchema = z.object({
  node: z.string(),
  run: z.string().max(64),
  count: z.int().min(0),
  perSecond: z.number().min(0),
  isUrgent: z.boolean(),
  deadlyShapes: z.array(z.int()),
});

/** `POST /reads`: gives a replica the primary's reads to repeat. They hold users' data. */
export function readsRoute(reads: ReadLender, { members }: OperationParts): Handler {
  return ({ body, socket }, reply) => {
    if (!(socket instanceof TLSSocket)) return refused(reply, 403, 'reads travel only under TLS');
    const { data } = bodySchema.safeParse(body);
    if (data === undefined || !members.some(({ id }) => id === data.node))
      return badRequest(reply, "the body is a member's request for reads");
    return { answer: reads.take(data) };
  };
}
