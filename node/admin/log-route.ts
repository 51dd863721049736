import { Readable } from 'node:stream';
import { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { logIndex } from '../../raft/core/types.ts';
import { type FedLog, feedLog } from '../backup/log-feed.ts';
import { badRequest, type Handler, refused } from './route.ts';
import type { SnapshotLender } from './snapshot-transfer.ts';

/** Streams are limited because each reads from the disk that commits wait for. */
const streamsMax = 4;

/**
 * `GET /log?first=N`: streams the committed entries from index N, and with `&follow` also later
 * ones. The log holds all data of the cluster, so only administrators may read it.
 */
export function logRoute(log: FedLog, clock: Clock): Handler {
  let streams = 0;
  return (request, reply) => {
    const wanted = wantedOf(request.query);
    if (wanted === null) {
      const message = 'the query is first=N, a log index from 1, and perhaps follow';
      return badRequest(reply, message);
    }
    const { firstIndex } = log.status;
    if (wanted.first < firstIndex) {
      const message = `the log of this node begins at ${firstIndex}`;
      return refused(reply, 410, message);
    }
    if (streams >= streamsMax) {
      const message = `${streamsMax} others read the log of this node`;
      return refused(reply, 503, message);
    }
    streams += 1;
    const stop = new AbortController();
    reply.raw.once('close', () => {
      streams -= 1;
      stop.abort();
    });
    const frames = feedLog(log, { ...wanted, clock, signal: stop.signal });
    return reply
      .type('application/octet-stream')
      .send(Readable.from(frames, { objectMode: false }));
  };
}

function wantedOf(
  query: unknown,
): Pick<Parameters<typeof feedLog>[1], 'first' | 'isFollowed'> | null {
  if (typeof query !== 'object' || query === null || !('first' in query)) return null;
  const first = String(query.first);
  if (!/^[1-9]\d{0,14}$/.test(first)) return null;
  return { first: logIndex(Number(first)), isFollowed: 'follow' in query };
}

const positionSchema = z.strictObject({
  // The name is printed on terminals.
  name: z.string().regex(/^[ -~]{1,200}$/),
  index: z.int().nonnegative(),
  snapshotIndex: z.int().positive().optional(),
  provenAt: z.iso.datetime().nullable(),
});

/** `POST /backup`: a backup says how far it is, so that all nodes keep what it needs next. */
export function backupRoute(lender: Pick<SnapshotLender, 'holdFor'>): Handler {
  return (request, reply) => {
    const position = positionSchema.safeParse(request.body).data;
    if (position === undefined) {
      const message = 'the body is {"name", "index", "provenAt"}, and perhaps "snapshotIndex"';
      return badRequest(reply, message);
    }
    lender.holdFor({ ...position, name: `backup ${position.name}` });
    return { outcome: 'noted' };
  };
}
