import { connect } from 'node:net';
import { z } from 'zod';
import type { CloneDonor } from '../../mysql-bridge/storage/snapshot/clone-donor.ts';
import { cloneRequestSchema } from '../../mysql-bridge/storage/snapshot/clone-protocol.ts';
import type { SnapshotManager } from '../../mysql-bridge/storage/snapshot/snapshot-manager.ts';
import { type EntryLender, lendEntry } from '../cluster/member-logs.ts';
import { badRequest, type Handler, refused } from './route.ts';

// The routes by which a node gives its data to another node. Only nodes may use them.

export interface CloneHost extends Pick<SnapshotManager, 'logStartAt'> {
  readonly donor: () => Pick<CloneDonor, 'answer' | 'signalOf'>;
  /** MySQL's administrative port, on loopback. Accounts of applications cannot log in there. */
  readonly mysqlAdminPort: number;
}

const indexQuery = z.object({ index: z.coerce.number().int().positive() });
const tunnelQuery = z.object({ id: z.string() });

/** `GET /log/start?index=N`: what a node must know to begin its log after that index. */
export function logStartRoute(host: CloneHost): Handler {
  return (request, reply) => {
    const query = indexQuery.safeParse(request.query).data;
    if (query === undefined) return badRequest(reply, 'the query is index=N, a log index');
    return { start: host.logStartAt(query.index) };
  };
}

/** `GET /log/entry?index=N`: one entry, for a node whose own copy is damaged. */
export function logEntryRoute(log: EntryLender): Handler {
  return (request, reply) => {
    const query = indexQuery.safeParse(request.query).data;
    if (query === undefined) return badRequest(reply, 'the query is index=N, a log index');
    return lendEntry(log, query.index);
  };
}

/** `POST /clone`: one step of a clone. */
export function cloneRoute(host: CloneHost): Handler {
  return ({ body }, reply) => {
    const request = cloneRequestSchema.safeParse(body);
    return request.success
      ? host.donor().answer(request.data)
      : badRequest(reply, z.prettifyError(request.error));
  };
}

/**
 * `POST /clone/tunnel?id=ID`: the request's body is sent to this node's MySQL, and the response's
 * body is what MySQL answers. MySQL listens on loopback only, so a clone has no other way to it.
 */
export function tunnelRoute(host: CloneHost): Handler {
  return (request, reply) => {
    const query = tunnelQuery.safeParse(request.query).data;
    if (query === undefined) return badRequest(reply, 'the query is id=ID, as in POST /clone');
    const signal = host.donor().signalOf(query.id);
    if (signal === null) return refused(reply, 410, 'no such clone is under way');
    const mysql = connect({ host: '127.0.0.1', port: host.mysqlAdminPort, noDelay: true, signal });
    request.raw.pipe(mysql);
    reply.raw.once('close', () => mysql.destroy());
    return reply.type('application/octet-stream').send(mysql);
  };
}
