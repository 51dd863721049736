import type { FastifyRequest } from 'fastify';
import type { ClusterMonitor } from '../cluster/timeline/monitor.ts';
import { badRequest, type Handler } from './route.ts';

/** `GET /history`: the events that this node has. */
export function historyRoute(monitor: ClusterMonitor): Handler {
  return (request) => monitor.history(afterOf(request));
}

/** `GET /cluster/history`: the same, after the other nodes were asked for their newest events. */
export function clusterHistoryRoute(monitor: ClusterMonitor): Handler {
  return (request) => monitor.clusterHistory(afterOf(request));
}

/** `GET /cluster/samples`: commits, latency, lag and disk space over the last hour. */
export function samplesRoute(monitor: ClusterMonitor): Handler {
  return (request, reply) => {
    const afterMs = Number(afterOf(request));
    if (Number.isNaN(afterMs)) return badRequest(reply, '`after` is the `atMs` of a sample');
    return monitor.samples(afterMs);
  };
}

function afterOf({ query }: FastifyRequest): string | null {
  const { after } = query as { readonly after?: unknown };
  return typeof after === 'string' ? after : null;
}
