import { Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { type FedLog, feedLog } from '../backup/log-feed.ts';
import type { Clock } from '../base/clock.ts';
import { logIndex } from '../raft/core/types.ts';
import type { RequestGuard } from './request-guard.ts';
import type { SnapshotLender } from './snapshot-transfer.ts';

/** Each reads from the disk that commits wait for. */
const streamsMax = 4;

/**
 * `GET /log?first=N`: what is committed now, from log index N on; with `&follow`, and all that
 * comes later. It is all data of the cluster, so only administrators get it.
 */
export function logRoute(
  http: FastifyInstance,
  options: { readonly log: FedLog; readonly guard: RequestGuard; readonly clock: Clock },
): void {
  const { log, guard, clock } = options;
  let streams = 0;
  http.get('/log', { onRequest: guard.for('order') }, (request, reply) => {
    const order = orderOf(request.query);
    if (order === null) {
      const message = 'the query is first=N, a log index from 1, and perhaps follow';
      return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
    }
    const { firstIndex } = log.status;
    if (order.first < firstIndex) {
      const message = `the log of this node begins at ${firstIndex}`;
      return reply.code(410).send({ code: 'ADMIN_REFUSED', message });
    }
    if (streams >= streamsMax) {
      const message = `${streamsMax} others read the log of this node`;
      return reply.code(503).send({ code: 'ADMIN_REFUSED', message });
    }
    streams += 1;
    const stop = new AbortController();
    reply.raw.once('close', () => {
      streams -= 1;
      stop.abort();
    });
    const frames = feedLog(log, { ...order, clock, signal: stop.signal });
    return reply
      .type('application/octet-stream')
      .send(Readable.from(frames, { objectMode: false }));
  });
}

function orderOf(
  query: unknown,
): Pick<Parameters<typeof feedLog>[1], 'first' | 'isFollowed'> | null {
  if (typeof query !== 'object' || query === null || !('first' in query)) return null;
  const first = String(query.first);
  if (!/^[1-9]\d{0,14}$/.test(first)) return null;
  return { first: logIndex(Number(first)), isFollowed: 'follow' in query };
}

const placeSchema = z.strictObject({
  // People are shown it on their terminals.
  name: z.string().regex(/^[ -~]{1,200}$/),
  index: z.int().nonnegative(),
  snapshotIndex: z.int().positive().optional(),
  provenAt: z.iso.datetime().nullable(),
});

/** `POST /backup`: a backup says how far it is, so that all nodes keep what it needs next. */
export function backupRoute(
  http: FastifyInstance,
  {
    lender,
    guard,
  }: { readonly lender: Pick<SnapshotLender, 'holdFor'>; readonly guard: RequestGuard },
): void {
  http.post('/backup', { onRequest: guard.for('order') }, (request, reply) => {
    const place = placeSchema.safeParse(request.body).data;
    if (place === undefined) {
      const message = 'the body is {"name", "index", "provenAt"}, and perhaps "snapshotIndex"';
      return reply.code(400).send({ code: 'ADMIN_BAD_REQUEST', message });
    }
    lender.holdFor({ ...place, name: `backup ${place.name}` });
    return { outcome: 'noted' };
  });
}
