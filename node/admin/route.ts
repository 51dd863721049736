import type { FastifyReply, FastifyRequest } from 'fastify';

/** Handles one request. The response is its return value, or is sent through `reply`. */
export type Handler = (request: FastifyRequest, reply: FastifyReply) => unknown;

/** Names the node that forwarded a request. */
export const forwardedByHeader = 'x-binraft-passed-on-by';

/** Answers that the request is malformed. `message` says what a correct one looks like. */
export function badRequest(reply: FastifyReply, message: string): FastifyReply {
  return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
}

/** Answers that a correct request cannot be served. */
export function refused(reply: FastifyReply, status: number, message: string): FastifyReply {
  return reply.code(status).send({ code: 'ADMIN_REFUSED', message });
}
