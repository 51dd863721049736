import type { FastifyInstance, FastifyRequest } from 'fastify';
import { cutText } from '../../base/cut-text.ts';
import type { Logger } from '../../base/logger.ts';
import type { RequestGuard } from './request-guard.ts';
import { forwardedByHeader } from './route.ts';

// Logs who asked for each change to the cluster. The history is made from these log events.

type Fields = Readonly<Record<string, unknown>>;

/** Names the request to each route; null if the request changes nothing. */
const requestNames: Readonly<Record<string, (body: Fields) => string | null>> = {
  '/transfer': ({ target }) => `Switchover to ${nameOf(target, 'the best follower')}`,
  '/members': ({ add, remove, promote, demote }) => {
    if (promote !== undefined) return `Promotion of ${nameOf(promote)} to a voter`;
    if (demote !== undefined) return `Demotion of ${nameOf(demote)} to a read replica`;
    return add === undefined ? `Removal of ${nameOf(remove)}` : `Addition of ${nameOf(add)}`;
  },
  '/drain': ({ node }) => `Drain of ${nameOf(node)}`,
  '/undrain': ({ node }) => `Return of ${nameOf(node)} to service`,
  '/restart': ({ node }) => `Restart of ${nameOf(node)}`,
  '/sessions/end': ({ node }) => `End of a consumer on ${nameOf(node)}`,
  '/replay': ({ decision }) => {
    const { gtid, sql }: Fields = Object(decision);
    const what = sql === null ? 'Skipping' : 'Replacement';
    return typeof gtid === 'string' ? `${what} of the transaction ${nameOf(gtid)}` : null;
  },
  '/finish-upgrade': () => 'End of the upgrade',
  '/snapshot': ({ node }) => `Snapshot of ${nameOf(node, 'a replica')}`,
  '/repair': ({ keep }) => `Repair that keeps the data of ${nameOf(keep)}`,
  '/repair/marked': ({ node }) => `Repair that keeps the marked data of ${nameOf(node)}`,
  '/statements': ({ allow }) =>
    allow === undefined ? null : `Permission for the refused statement ${nameOf(allow)}`,
};

/** Says in words what a `POST` asks for, without SQL or secrets. Null if it changes nothing. */
export function requestNameOf({ routeOptions, body }: FastifyRequest): string | null {
  return requestNames[routeOptions.url ?? '']?.(Object(body)) ?? null;
}

const failures: readonly unknown[] = ['aborted', 'incomplete', 'refused', 'unknown'];

/** Only the node that an operator asked logs the request, not one to which it is forwarded. */
export function recordRequests(http: FastifyInstance, guard: RequestGuard, logger: Logger): void {
  const running = new WeakMap<FastifyRequest, Fields>();
  http.addHook('preHandler', (request, _reply, pass) => {
    const isOwn = request.method === 'POST' && request.headers[forwardedByHeader] === undefined;
    const what = isOwn && requestNameOf(request);
    if (what) {
      const fields = { what, by: guard.senderOf(request) };
      running.set(request, fields);
      logger.info('operator-request', fields);
    }
    pass();
  });
  http.addHook('preSerialization', (request, reply, payload, pass) => {
    const fields = running.get(request);
    const { outcome, reason, message }: Fields = Object(payload);
    if (fields !== undefined && (failures.includes(outcome) || reply.statusCode >= 400)) {
      const ending = { outcome: outcome ?? 'refused', reason: reason ?? message };
      logger.warn('operator-request-failed', { ...fields, ...ending });
    }
    pass(null, payload);
  });
}

/** The body has not been validated yet. */
export function nameOf(value: unknown, otherwise = 'no node'): string {
  return typeof value === 'string' ? cutText(value, 64) : otherwise;
}
